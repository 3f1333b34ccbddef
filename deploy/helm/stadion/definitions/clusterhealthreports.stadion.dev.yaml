# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: clusterhealthreports.stadion.dev
  labels:
    component: crd
spec:
  group: stadion.dev
  scope: Namespaced
  names:
    kind: ClusterHealthReport
    listKind: ClusterHealthReportList
    plural: clusterhealthreports
    shortNames:
      - gschr
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: The health of the clusters that policies name, as one process sees it. Managed by Stadion.
          properties:
            spec:
              type: object
              required:
                - clusters
              properties:
                clusters:
                  type: array
                  items:
                    type: object
                    required:
                      - policy
                      - state
                    properties:
                      policy:
                        type: string
                        description: The name of the GameServerAllocationPolicy.
                      state:
                        type: string
                        enum:
                          - Healthy
                          - Unknown
                          - Recovering
                          - Down
                          - Misconfigured
                        description: Requests skip a cluster that is Down or Misconfigured.
                      roundTripMs:
                        type: integer
                        format: int32
                        description: The duration of the last probe, if it passed.
                      lastError:
                        type: string
                        description: The last failure of a probe, a call or the Secret.
                      lastErrorTime:
                        type: string
                        format: date-time
                        description: When it happened.
                  description: One entry for each policy.
              description: The desired state.
          required:
            - spec
