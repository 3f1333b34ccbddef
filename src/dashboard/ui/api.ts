/** Requests to the dashboard's server. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Frame } from "../protocol.ts";
import { latestEvents } from "./events.ts";
import { queryString, type Route } from "./route.ts";

const RETRY_MS = 1500;
/** Several of the view's heartbeats. */
const MAX_SILENCE_MS = 9000;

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
  if (!response.ok) throw new ApiError(response.status, (await bodyOf<Error>(response)).message);
  return response;
}

const bodyOf = <T>(response: Response): Promise<T> => response.json().catch(() => Promise.reject(new ApiError(0)));

export async function post<T>(path: string, body: object): Promise<T> {
  const headers = { "content-type": "application/json" };
  return bodyOf(await request(path, { method: "POST", headers, body: JSON.stringify(body) }));
}

interface StreamHandlers {
  /** Called for each connection. Returns the consumer of its text. */
  open(): (text: string) => void;
  /** Without an error if the stream ended normally. */
  close(error?: ApiError): void;
  /** For a stream with a heartbeat: a connection that is silent for this long counts as lost. */
  readonly maxSilenceMs?: number;
}

/**
 * Reads a stream, and reopens it whenever it ends, until the returned function is called. Unlike EventSource, it reports why
 * a request failed. Hidden tabs disconnect, because browsers allow only six connections to one host.
 */
export function follow(path: string, handlers: StreamHandlers): () => void {
  let connection = new AbortController();
  const read = async (stopped: AbortSignal): Promise<undefined> => {
    const silence = new AbortController();
    const signal = AbortSignal.any([stopped, silence.signal]);
    let timer: ReturnType<typeof setTimeout> | undefined;
    const expectMore = (): void => {
      clearTimeout(timer);
      if (handlers.maxSilenceMs) timer = setTimeout(() => silence.abort(new ApiError(0)), handlers.maxSilenceMs);
    };
    try {
      expectMore();
      const reader = (await request(path, { signal })).body!.pipeThrough(new TextDecoderStream()).getReader();
      const consume = handlers.open();
      for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read()) {
        expectMore();
        consume(chunk.value);
      }
    } finally {
      clearTimeout(timer);
    }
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

/** Why the frame is only the last known state. Undefined while it is live, and if the server has refused the request. */
export const outageOf = ({ frame, error }: Live): string | undefined =>
  error ? (error.status === 0 ? error.message : undefined) : frame?.disconnected;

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
    return follow(`view?${query}`, {
      open: () => latestEvents((data) => setLive({ subject, query, frame: JSON.parse(data) })),
      maxSilenceMs: MAX_SILENCE_MS,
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
