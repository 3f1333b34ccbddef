# Build it in the repository's root.
FROM docker.io/library/node:26-slim
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -r /var/lib/apt/lists/*
WORKDIR /app/examples/colyseus
COPY examples/colyseus/package*.json ./
RUN npm ci --ignore-scripts
COPY sdks/node/src /app/sdks/node/src
COPY examples/colyseus/*.ts ./
# Empty means every IPv4 and IPv6 address.
ENV LISTEN_ADDRESS=""
USER 1000:1000
# As process 1, Node.js would ignore a SIGTERM that arrives while the game loads.
ENTRYPOINT ["tini", "--"]
CMD ["node", "server.ts"]
