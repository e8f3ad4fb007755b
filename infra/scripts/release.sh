#!/usr/bin/env bash
# Makes, pushes and signs the package, the image and the chart of a release, and leaves the files for
# its page in FOLDER. Needs npm, GNU tar, crane, oras and helm. See docs/development/releasing.md.
set -euo pipefail
shopt -s inherit_errexit
# The image's user must be able to read every file.
umask 022

refuse() {
  echo "release: $1" >&2
  exit 2
}

[ $# -ge 4 ] || refuse 'usage: release.sh TAG REPOSITORY BASE_IMAGE FOLDER [flags of countersign sign]'
tag=$1 repository=$2 base=$3 out=$(realpath -m "$4")
sign_flags=("${@:5}")
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
version=$(cd "$root" && node -p 'require("./package.json").version')
packed=countersign-$version.tgz
sbom=countersign-$version.cdx.json
chart=countersign-chart-$version.tgz
plain_http=()
if [[ $repository == 127.0.0.1:* ]]; then plain_http=(--plain-http); fi

[ "$tag" = "v$version" ] || refuse "the tag is $tag, but package.json has version $version; tag it v$version"
grep -qxF "## $version" "$root/CHANGELOG.md" || refuse "CHANGELOG.md has no heading \"## $version\"; add it and tag again"
[ ! -e "$out" ] || refuse "$out already exists; name a new folder"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# File times are fixed, so that a second run gives the same digests.
created=$(TZ=UTC git -C "$root" log -1 --format=%cd --date=format-local:%Y-%m-%dT%H:%M:%SZ)
commit=$(git -C "$root" rev-parse HEAD)

make_package() {
  (cd "$root" && npm pack --loglevel error --pack-destination "$out" >&2)
  tar -xzOf "$out/$packed" package/dist/sbom.cdx.json >"$out/$sbom"
}

# push_package: prints the reference of the packed file as an OCI artifact, which can be signed.
push_package() {
  (cd "$out" && oras push "${plain_http[@]}" "$repository/package" "$packed:application/gzip" \
    --artifact-type application/vnd.countersign.package.v1 \
    --annotation "org.opencontainers.image.created=$created" --format 'go-template={{.reference}}')
}

# make_layer: the package has no native code, so one layer serves every architecture.
make_layer() {
  local prefix=$work/layer/usr/local
  local package=$prefix/lib/node_modules/countersign
  mkdir -p "$package" "$prefix/bin"
  tar -xzf "$out/$packed" -C "$package" --strip-components 1
  chmod 755 "$package/dist/cli/countersign.mjs"
  ln -s ../lib/node_modules/countersign/dist/cli/countersign.mjs "$prefix/bin/countersign"
  tar -c -C "$work/layer" --sort name --mtime "$created" --owner 0 --group 0 --numeric-owner usr |
    gzip -n >"$work/layer.tgz"
}

# push_platform ARCHITECTURE: prints the image's reference.
push_platform() {
  # The user is a number, so that Kubernetes can check runAsNonRoot.
  crane mutate "$base" --platform "linux/$1" --repo "$repository" --append "$work/layer.tgz" \
    --entrypoint countersign --cmd=--help --user 1000:1000 \
    --label "org.opencontainers.image.version=$version" \
    --label "org.opencontainers.image.revision=$commit" \
    --label "org.opencontainers.image.base.name=$base"
}

# push_image: prints the reference of the index.
push_image() {
  local amd64 arm64
  base=${base%@*}@$(crane digest "$base")
  make_layer
  amd64=$(push_platform amd64)
  arm64=$(push_platform arm64)
  # crane cannot push an index without a tag. The version's tag waits for the signatures.
  crane index append --manifest "$amd64" --manifest "$arm64" --tag "$repository:commit-$commit"
}

# make_chart IMAGE: packages the chart with that image as its default.
make_chart() {
  cp -R "$root/infra/server/chart" "$work/chart"
  node "$root/infra/scripts/set-chart-image.ts" "$work/chart/values.yaml" "$1"
  helm package "$work/chart" --version "$version" --app-version "$version" --destination "$work" >&2
  mv "$work/countersign-$version.tgz" "$out/$chart"
}

# push_chart: prints the chart's reference. Helm cannot push without a tag.
push_chart() {
  helm push "${plain_http[@]}" "$out/$chart" "oci://$repository/charts" >&2
  echo "$repository/charts/countersign@$(crane digest "$repository/charts/countersign:$version")"
}

countersign() {
  node "$root/dist/cli/countersign.mjs" "$@" "${sign_flags[@]}" "${plain_http[@]}" >&2
}

# The image is tagged last, so its tag says that the release is complete.
if existing=$(crane digest "$repository:$version" 2>"$work/error"); then
  refuse "$repository:$version is already released as $existing; release a new version"
fi
# GitHub's registry answers DENIED for a repository that does not exist yet.
grep -qE 'MANIFEST_UNKNOWN|NAME_UNKNOWN|DENIED|404 Not Found' "$work/error" ||
  refuse "cannot tell whether $repository:$version is already released: $(tail -n 1 "$work/error")"

mkdir -p "$out"
make_package
package=$(push_package)
image=$(push_image)
make_chart "$image"
countersign sign --recursive "$image" "$package"
countersign attest --type cyclonedx --predicate "$out/$sbom" "$image" "$package"
pushed_chart=$(push_chart)
countersign sign "$pushed_chart"
crane tag "$package" "$version"
crane tag "$image" "$version"

(cd "$out" && sha256sum "$packed" "$chart" "$sbom" >SHA256SUMS)
printf '%s\n' "$package" "$image" "$pushed_chart" | tee "$out/references.txt"
