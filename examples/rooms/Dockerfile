# The game server. Build it in the repository's root. For the backend, run examples/rooms/backend.ts instead.
FROM docker.io/library/node:26-slim
WORKDIR /app
RUN npm install --no-save jose@6 ws@8
COPY sdks/node/src sdks/node/src
COPY clients/node/src clients/node/src
COPY examples/rooms examples/rooms
USER 1000:1000
# Empty means every IPv4 and IPv6 address.
ENV LISTEN_ADDRESS=""
CMD ["node", "examples/rooms/game.ts"]
