# The game server and the matchmaker. Build it in the repository's root.
FROM docker.io/library/node:26-slim
WORKDIR /app
RUN npm install --no-save ws@8
COPY sdks/node/src sdks/node/src
COPY clients/node/src clients/node/src
COPY examples/browser-game examples/browser-game
USER 1000:1000
