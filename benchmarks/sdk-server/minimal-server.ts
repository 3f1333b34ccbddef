/**
 * The least that a sidecar on Node.js must do: one request and one watch over TLS, and empty responses over HTTP/2 and HTTP/1.1.
 * It reads the kubeconfig in `KUBECONFIG`.
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import { get } from "node:https";
import type { AddressInfo } from "node:net";

const { clusters, users } = JSON.parse(readFileSync(process.env.KUBECONFIG ?? "", "utf8"));
const { server, "certificate-authority-data": authority } = clusters[0].cluster;
const options = { ca: atob(authority), headers: { authorization: `Bearer ${users[0].user.token}` } };
const url = `${server}/apis/agones.dev/v1/gameservers?fieldSelector=metadata.name=${process.env.GAMESERVER_NAME}`;
for (const query of ["", "&watch=true"]) get(url + query, options, (response) => response.resume());

const http = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
const grpc = createHttp2Server().on("stream", (stream: ServerHttp2Stream) => {
  stream.on("error", () => {}).resume();
  stream.respond({ ":status": 200 }, { waitForTrailers: true });
  stream.on("end", () => stream.end()).on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
});
grpc.listen(0, "127.0.0.1", () => {
  const [grpcPort, healthPort] = [grpc, http].map((each) => (each.address() as AddressInfo).port);
  console.log(JSON.stringify({ grpcPort, healthPort, message: "SDK server is listening" }));
});
