# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: allocatortokens.stadion.dev
  labels:
    component: crd
spec:
  group: stadion.dev
  scope: Cluster
  names:
    kind: AllocatorToken
    listKind: AllocatorTokenList
    plural: allocatortokens
    shortNames:
      - gstoken
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: A bearer token that the allocator service accepts. Deleting it revokes the token.
          properties:
            spec:
              type: object
              required:
                - sha256
                - namespaces
              properties:
                sha256:
                  type: string
                  pattern: ^[0-9a-f]{64}$
                  description: The token's SHA-256 hash, in hexadecimal.
                namespaces:
                  type: array
                  items:
                    type: string
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  minItems: 1
                  maxItems: 100
                  description: The namespaces in which the token may allocate.
                permissions:
                  type: array
                  items:
                    type: string
                    enum:
                      - read
                      - end
                      - read-only
                  description: What it may do with matches there, besides allocating and confirming them. With read-only, it can only get and list them.
                expiresAt:
                  type: string
                  format: date-time
                  description: "When it expires. Default: never."
              description: The desired state.
          required:
            - spec
      additionalPrinterColumns:
        - name: Namespaces
          type: string
          jsonPath: .spec.namespaces
        - name: Expires
          type: string
          jsonPath: .spec.expiresAt
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
