/** Requests to the dashboard's server. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Frame } from "../protocol.ts";
import { queryString, type Route } from "./route.ts";

const RETRY_MS = 1500;

export class ApiError extends Error {
  /** 0 if there was no response. */
  readonly status: number;

  constructor(status: number, message = "The dashboard process is not responding") {
    super(message);
    this.status = status;
  }
}

async function request(path: string, init: RequestInit): Promise<Response> {
  const response = await fetch(`/api/${path}`, init).catch(() => Promise.reject(new ApiError(0)));
  if (!response.ok) throw new ApiError(response.status, (await response.json()).message);
  return response;
}

export async function post<T>(path: string, body: object): Promise<T> {
  const headers = { "content-type": "application/json" };
  return (await request(path, { method: "POST", headers, body: JSON.stringify(body) })).json();
}

interface StreamHandlers {
  /** Called for each connection. Returns the consumer of its text. */
  open(): (text: string) => void;
  /** Without an error if the stream ended normally. */
  close(error?: ApiError): void;
}

/**
 * Reads a stream, and reopens it whenever it ends, until the returned function is called. Unlike EventSource, it reports why
 * a request failed. Hidden tabs disconnect, because browsers allow only six connections to one host.
 */
export function follow(path: string, handlers: StreamHandlers): () => void {
  let connection = new AbortController();
  const read = async (signal: AbortSignal): Promise<undefined> => {
    const reader = (await request(path, { signal })).body!.pipeThrough(new TextDecoderStream()).getReader();
    const consume = handlers.open();
    for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read())
      consume(chunk.value);
  };
  const restart = async (): Promise<void> => {
    connection.abort();
    connection = new AbortController();
    const { signal } = connection;
    while (!document.hidden && !signal.aborted) {
      const error = await read(signal).catch((cause) =>
        cause instanceof ApiError ? cause : new ApiError(0, "The connection was lost"),
      );
      if (!signal.aborted) handlers.close(error);
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  };
  document.addEventListener("visibilitychange", restart);
  void restart();
  return () => {
    document.removeEventListener("visibilitychange", restart);
    connection.abort();
  };
}

export interface Live {
  readonly frame?: Frame;
  /** The `subjectOf` the route that the frame belongs to. */
  readonly subject?: string;
  /** The `queryOf` that route. */
  readonly query?: string;
  readonly error?: ApiError;
}

/** Stays the same while only filters change. */
export const subjectOf = ({ view, namespace, name, uid }: Route): string => queryString({ view, namespace, name, uid });

/** What the server is asked for. */
export const queryOf = (route: Route): string => queryString({ ...route, tab: undefined });

/** The latest frame. It is kept while the next view loads and while the server is unreachable. */
export function useLive(route: Route): Live {
  const [live, setLive] = useState<Live>({});
  const query = queryOf(route);
  const subject = subjectOf(route);
  useLayoutEffect(() => {
    const open = (): ((text: string) => void) => {
      let partial = "";
      return (text) => {
        const events = (partial + text).split("\n\n");
        partial = events.pop() ?? "";
        const latest = events.at(-1);
        if (latest) setLive({ subject, query, frame: JSON.parse(latest.slice("data: ".length)) });
      };
    };
    return follow(`view?${query}`, {
      open,
      close: (error = new ApiError(0)) =>
        setLive(({ frame, ...last }) => ({
          ...last,
          error,
          frame: frame && { ...frame, disconnected: error.message },
        })),
    });
  }, [query, subject]);
  return live;
}
