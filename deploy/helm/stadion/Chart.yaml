apiVersion: v2
name: stadion
description: An Agones-compatible orchestrator for dedicated game servers
type: application
version: 0.14.0
appVersion: 0.14.0
keywords: [game-servers, agones, multiplayer]
