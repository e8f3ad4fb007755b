// Verifies a Notary Project envelope with notation-go and AWS Signer's own plugin, as `notation verify` does.
// Standard input is a testCase as JSON. Standard output says why it does not verify, or is empty.
package main

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/signer"
	awsplugin "github.com/aws/aws-signer-notation-plugin/plugin"
	"github.com/notaryproject/notation-go"
	"github.com/notaryproject/notation-go/verifier"
	"github.com/notaryproject/notation-go/verifier/trustpolicy"
	"github.com/notaryproject/notation-go/verifier/truststore"
	"github.com/notaryproject/notation-plugin-framework-go/plugin"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

type testCase struct {
	Artifact   ocispec.Descriptor
	MediaType  string
	Envelope   []byte
	Store      string
	Root       []byte
	Identities []string
	// The URL of the server that answers GetRevocationStatus.
	Endpoint string
}

func (c testCase) GetCertificates(context.Context, truststore.Type, string) ([]*x509.Certificate, error) {
	return x509.ParseCertificates(c.Root)
}

func (c testCase) List(context.Context) ([]string, error) {
	return []string{awsplugin.Name}, nil
}

// The client has fixed keys, so it looks for no credentials.
func (c testCase) Get(_ context.Context, name string) (plugin.Plugin, error) {
	if name != awsplugin.Name {
		return nil, fmt.Errorf("plugin %s is not installed", name)
	}
	return awsplugin.NewAWSSigner(signer.New(signer.Options{
		Region:           "eu-west-1",
		Credentials:      credentials.NewStaticCredentialsProvider("test", "test", ""),
		RetryMaxAttempts: 1,
		EndpointResolver: signer.EndpointResolverFromURL(c.Endpoint, func(endpoint *aws.Endpoint) {
			// Otherwise the SDK puts a prefix before the host's name.
			endpoint.HostnameImmutable = true
		}),
	})), nil
}

func (c testCase) verify() error {
	judge, err := verifier.New(&trustpolicy.Document{
		Version: "1.0",
		TrustPolicies: []trustpolicy.TrustPolicy{{
			Name:                  "test",
			RegistryScopes:        []string{"*"},
			SignatureVerification: trustpolicy.SignatureVerification{VerificationLevel: "strict"},
			TrustStores:           []string{c.Store + ":test"},
			TrustedIdentities:     c.Identities,
		}},
	}, c, c)
	if err != nil {
		return err
	}
	_, err = judge.Verify(context.Background(), c.Artifact, c.Envelope, notation.VerifierVerifyOptions{
		ArtifactReference:  "registry.example.com/app@" + c.Artifact.Digest.String(),
		SignatureMediaType: c.MediaType,
	})
	return err
}

func main() {
	var input testCase
	if err := json.NewDecoder(os.Stdin).Decode(&input); err != nil {
		log.Fatal(err)
	}
	if err := input.verify(); err != nil {
		fmt.Println(err)
	}
}
