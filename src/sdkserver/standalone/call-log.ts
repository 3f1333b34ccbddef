import { type DescMessage, type DescMethod, isFieldSet, type Message } from "@bufbuild/protobuf";
import { messageToJson } from "#net/grpc/message-json.ts";
import { GameServerSchema } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import type { Logger } from "#runtime/logger.ts";
import type { CallListener } from "./observed-methods.ts";
import { fieldWords } from "./readable-log.ts";

/**
 * Logs one line per call: `UpdateCounter name=rooms countDiff=1 → name=rooms count=2 capacity=10`. Watch messages and
 * all health pings but the first are logged at debug level.
 */
export function callLog(log: Logger): CallListener {
  let pinged = false;
  const line = (method: DescMethod, request: Message | undefined): string =>
    [method.name, ...(request ? wordsOf(method.input, request, true) : [])].join(" ");
  return {
    called: (method, request) => {
      if (method.methodKind === "server_streaming") log.info({}, line(method, request));
      if (method.methodKind === "client_streaming") log.debug({}, `${method.name} started`);
    },
    streamed: (method, message) => {
      if (method.methodKind === "server_streaming") {
        log.debug({}, `${method.name} → ${wordsOf(method.output, message).join(" ")}`);
        return;
      }
      if (pinged) log.debug({}, method.name);
      else log.info({}, `${method.name}: first ping received; later pings are logged at debug level`);
      pinged = true;
    },
    succeeded: (method, request, response) => {
      if (method.methodKind !== "unary") {
        log.debug({}, `${method.name} ended`);
        return;
      }
      const words = response ? wordsOf(method.output, response) : [];
      log.info({}, `${line(method, request)}${words.length > 0 ? ` → ${words.join(" ")}` : ""}`);
    },
    refused: (method, request, { code, message }) => {
      if (code === "Canceled") log.debug({}, `${method.name} ended: the client disconnected`);
      else log.warn({ code }, `${line(method, request)} failed: ${message}`);
    },
  };
}

/** Formats a message's fields, flattening a sole nested message. A GameServer shows only its most volatile fields. */
function wordsOf(type: DescMessage, message: Message, onlySet = false): readonly string[] {
  const [first, ...others] = type.fields;
  const inner =
    others.length === 0 && first?.fieldKind === "message" ? (message as Fields)[first.localName] : undefined;
  if (inner && first?.message) return wordsOf(first.message, inner as Message, onlySet);
  const shown = type.fields.filter((field) => !onlySet || isFieldSet(message, field)).map(({ name }) => name);
  const fields = messageToJson(type, message) as Readonly<Record<string, unknown>>;
  if (type.typeName !== GameServerSchema.typeName)
    return fieldWords(
      Object.fromEntries(shown.flatMap((name) => (fields[name] === null ? [] : [[name, fields[name]]]))),
    );
  const { name } = fields.object_meta as { name: string };
  const { state } = fields.status as { state: string };
  return fieldWords({ name, state });
}

type Fields = Message & Readonly<Record<string, unknown>>;
