# The complete permissions of each function. Everything but logging is conditional, so a deployment
# gets only the permissions it uses.
Conditions:
  SealsWithKms: !Equals ["${param:sealingKey}", kms]
  HasSigningKeys: !Equals ["${param:signingKeys}", kms]
  VerifiesRemotely: !Equals ["${param:verifyRemotely}", "true"]
  UsesEcr: !Equals ["${param:registries}", amazon]
  SendsEvents: !Not [!Equals ["${param:eventBusArn}", ""]]
  HasBundle: !Not [!Equals ["${param:policyBundle}", none]]
  ReadsBundle: !Equals ["${param:policyBundle}", s3]
  HasPolicyKey: !Equals ["${param:policyKey}", kms]
  Traces: !Equals ["${param:tracing}", Active]

Resources:
  MutateRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument: &lambda
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: { Service: lambda.amazonaws.com }
            Action: sts:AssumeRole
      Policies:
        - PolicyName: log
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: [logs:CreateLogStream, logs:PutLogEvents]
                Resource: !GetAtt MutateLogGroup.Arn

  ValidateRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument: *lambda
      Policies:
        - PolicyName: log
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: [logs:CreateLogStream, logs:PutLogEvents]
                Resource: !GetAtt ValidateLogGroup.Arn

  # Mutate and validate derive the same hourly key from the KMS key, to seal and to open.
  SealPolicy:
    Type: AWS::IAM::Policy
    Condition: SealsWithKms
    Properties:
      PolicyName: seal
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: kms:GenerateMac
            Resource: ${param:sealingKeyArn}
            Condition:
              StringEquals: { kms:MacAlgorithm: HMAC_SHA_256 }

  MutateKeysPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSigningKeys
    Properties:
      PolicyName: signing-keys
      Roles: [!Ref MutateRole]
      PolicyDocument: &keys
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: !If [VerifiesRemotely, [kms:GetPublicKey, kms:Verify], [kms:GetPublicKey]]
            Resource: !Split [",", "${param:signingKeyArns}"]

  # Validate verifies what no seal covers: with outcomes.onMissing `deny` that is what mutate cannot seal, such as ephemeral containers.
  ValidateKeysPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSigningKeys
    Properties:
      PolicyName: signing-keys
      Roles: [!Ref ValidateRole]
      PolicyDocument: *keys

  RegistryPolicy:
    Type: AWS::IAM::Policy
    Condition: UsesEcr
    Properties:
      PolicyName: registry
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          # GetAuthorizationToken cannot be scoped to a resource. The read permissions are scoped
          # instead.
          - Effect: Allow
            Action: ecr:GetAuthorizationToken
            Resource: "*"
          - Effect: Allow
            Action: [ecr:BatchGetImage, ecr:GetDownloadUrlForLayer]
            Resource: !Split [",", "${param:ecrRepositoryArns}"]

  EventsPolicy:
    Type: AWS::IAM::Policy
    Condition: SendsEvents
    Properties:
      PolicyName: events
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: events:PutEvents
            Resource: ${param:eventBusArn}

  BundlePolicy:
    Type: AWS::IAM::Policy
    Condition: ReadsBundle
    Properties:
      PolicyName: policy-bundle
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          # Listing is not granted, so a missing object is reported as access denied.
          - Effect: Allow
            Action: s3:GetObject
            Resource: ${param:policyBundleArn}

  PolicyKeyPolicy:
    Type: AWS::IAM::Policy
    Condition: HasPolicyKey
    Properties:
      PolicyName: policy-key
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: !If [VerifiesRemotely, [kms:GetPublicKey, kms:Verify], [kms:GetPublicKey]]
            Resource: ${param:policyKeyArn}

  TracePolicy:
    Type: AWS::IAM::Policy
    Condition: Traces
    Properties:
      PolicyName: trace
      Roles: [!Ref MutateRole, !Ref ValidateRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          # X-Ray has no resource-level permissions for traces.
          - Effect: Allow
            Action: [xray:PutTraceSegments, xray:PutTelemetryRecords]
            Resource: "*"
