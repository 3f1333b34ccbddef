# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gameserverrecords.stadion.dev
  labels:
    component: crd
spec:
  group: stadion.dev
  scope: Namespaced
  names:
    kind: GameServerRecord
    listKind: GameServerRecordList
    plural: gameserverrecords
    shortNames:
      - gsr
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: The cause and last output of a game server that failed. Created and deleted by the controller.
          properties:
            spec:
              type: object
              required:
                - gameServerName
                - gameServerUID
                - reason
                - inMatch
                - endedAt
              properties:
                gameServerName:
                  type: string
                  description: The name of the game server.
                gameServerUID:
                  type: string
                  description: Its UID, which tells servers with the same name apart.
                run:
                  type: integer
                  format: int32
                  description: With reuse, which of the server's game processes ended, counted from 1.
                fleetName:
                  type: string
                  description: Its Fleet.
                gameServerSetName:
                  type: string
                  description: Its GameServerSet.
                revision:
                  type: integer
                  format: int32
                  description: The Fleet's revision that it ran, if the Fleet's status named it.
                templateHash:
                  type: string
                  description: The hash of its set's template.
                nodeName:
                  type: string
                  description: The node that it ran on.
                reason:
                  type: string
                  description: Why it ended, such as Crashed or HealthTimeout.
                message:
                  type: string
                  description: Details from Kubernetes or Stadion. It never contains the game's output.
                inMatch:
                  type: boolean
                  description: Whether it was Allocated when it ended.
                onlyMatch:
                  type: boolean
                  description: True if its match had an ID, and its game process hosted no other match.
                matchUid:
                  type: string
                  description: The UID of its match, if it ended in one.
                matchEndReason:
                  type: string
                  description: That match's endReason, as GetMatch reports it.
                matchEndCause:
                  type: string
                  description: That match's endCause, from which its outcome follows.
                matchEndedAt:
                  type: string
                  format: date-time
                  description: When that match ended, if the write that ended it stored the time.
                lastState:
                  type: string
                  description: Its state before it ended. Absent if it ended while no controller was watching.
                createdAt:
                  type: string
                  format: date-time
                  description: When it was created.
                matchStartedAt:
                  type: string
                  format: date-time
                  description: When it changed to Allocated, if it ended in a match.
                endedAt:
                  type: string
                  format: date-time
                  description: When it ended.
                noticedAt:
                  type: string
                  format: date-time
                  description: When the controller saw the end, if that was later. The record's age counts from then.
                stateSeconds:
                  type: object
                  properties:
                    starting:
                      type: number
                      description: From creation until the game called Ready.
                    ready:
                      type: number
                      description: In Ready.
                    reserved:
                      type: number
                      description: In Reserved.
                    allocated:
                      type: number
                      description: In Allocated, over all its matches.
                  description: Seconds in each state. A state is absent if it was not entered or its duration is unknown.
                labels:
                  type: object
                  additionalProperties:
                    type: string
                  description: The labels that were not in its template, such as its allocation's.
                parameters:
                  type: array
                  items:
                    type: string
                  description: If its game had not loaded, the names of the launch parameters that differed from their defaults.
                exitCode:
                  type: integer
                  format: int32
                  description: The game's exit code, if it was reported.
                signal:
                  type: string
                  description: The signal that the exit code stands for, such as SIGSEGV.
                stopFailure:
                  type: string
                  description: "Set if the game then failed to stop: Crashed if it exited with an error, or Killed if it got SIGKILL."
                gracePeriodEnded:
                  type: boolean
                  description: With Killed, whether its grace period was over by then. Absent if that is not known.
                wrapperVerdict:
                  type: object
                  required:
                    - limit
                    - seconds
                  properties:
                    limit:
                      type: string
                      description: Empty for --max-empty-seconds, or Silent for --max-silent-seconds.
                    seconds:
                      type: integer
                      format: int32
                      description: The value of that flag.
                  description: The limit that its wrapper had reached.
                recentMatches:
                  type: object
                  required:
                    - total
                    - failed
                  properties:
                    total:
                      type: integer
                      format: int32
                      description: Those that were running or had ended.
                    failed:
                      type: integer
                      format: int32
                      description: Those that failed, were disrupted or were never confirmed, including this one.
                    set:
                      type: object
                      required:
                        - total
                        - failed
                      properties:
                        total:
                          type: integer
                          format: int32
                          description: Those that were running or had ended.
                        failed:
                          type: integer
                          format: int32
                          description: Those that failed, were disrupted or were never confirmed, including this one.
                      description: Those of its GameServerSet alone.
                  description: Its fleet's matches in the five minutes until then, if its own match failed.
                output:
                  type: string
                  description: The last lines of the game's output, or its termination message. Treat it as untrusted text.
              description: How the server ended.
          required:
            - spec
      additionalPrinterColumns:
        - name: Server
          type: string
          jsonPath: .spec.gameServerName
        - name: Reason
          type: string
          jsonPath: .spec.reason
        - name: Match
          type: boolean
          jsonPath: .spec.inMatch
        - name: Exit
          type: integer
          jsonPath: .spec.exitCode
        - name: Node
          type: string
          jsonPath: .spec.nodeName
        - name: Ended
          type: date
          jsonPath: .spec.endedAt
        - name: Fleet
          type: string
          jsonPath: .spec.fleetName
        - name: Match-ID
          type: string
          jsonPath: .spec.labels.match
