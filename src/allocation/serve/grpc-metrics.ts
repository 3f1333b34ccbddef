/** The gRPC server metrics that Agones' allocator exports. REST calls are not counted. */
import { Counter, exponentialBuckets, Histogram, type Registry } from "@prometheus-io/client";
import { RPC_CODES } from "#net/grpc/rpc-error.ts";

export type GrpcMetrics = (call: {
  readonly code: number;
  readonly milliseconds: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}) => void;

const BYTES = [1024, 2048, ...exponentialBuckets(4096, 4, 11)];
const MILLISECONDS = [
  0.01, 0.05, 0.1, 0.3, 0.6, 0.8, 1, 2, 3, 4, 5, 6, 8, 10, 13, 16, 20, 25, 30, 40, 50, 65, 80, 100, 130, 160, 200, 250,
  300, 400, 500, 650, 800, 1000, 2000, 5000, 10_000, 20_000, 50_000, 100_000,
];

export function grpcMetrics(registry: Registry): GrpcMetrics {
  const registers = [registry];
  const histogram = (name: string, help: string, buckets: number[]): Histogram<"grpc_server_method"> =>
    new Histogram({
      name: `agones_grpc_io_server_${name}`,
      help,
      buckets,
      labelNames: ["grpc_server_method"],
      registers,
    });
  const received = histogram("received_bytes_per_rpc", "Size of gRPC allocation requests", BYTES);
  const sent = histogram("sent_bytes_per_rpc", "Size of gRPC allocation responses", BYTES);
  const latency = histogram("server_latency", "Duration of gRPC allocation calls, in milliseconds", MILLISECONDS);
  const completed = new Counter({
    name: "agones_grpc_io_server_completed_rpcs",
    help: "Completed gRPC allocation calls",
    labelNames: ["grpc_server_method", "grpc_server_status"],
    registers,
  });
  const statuses = new Map<number, string>(
    Object.entries(RPC_CODES).map(([name, code]) => [code, name.replace(/([a-z])([A-Z])/g, "$1_$2").toUpperCase()]),
  ).set(RPC_CODES.Canceled, "CANCELLED");
  const method = { grpc_server_method: "allocation.AllocationService/Allocate" };
  return ({ code, milliseconds, receivedBytes, sentBytes }) => {
    received.observe(method, receivedBytes);
    sent.observe(method, sentBytes);
    latency.observe(method, milliseconds);
    completed.inc({ ...method, grpc_server_status: statuses.get(code) ?? `CODE_${code}` });
  };
}
