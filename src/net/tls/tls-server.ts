/** Terminates TLS with certificates and a list of trusted clients that can change while it runs. */
import { constants, type X509Certificate } from "node:crypto";
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type TLSSocket } from "node:tls";
import type { Clock } from "#runtime/clock.ts";
import type { ClientAuthorities } from "./client-authorities.ts";
import type { ReloadingCertificate } from "./tls-reload.ts";
import { type ClientTrust, reliesOn } from "./trust-anchors.ts";

export interface ServerTls {
  readonly certificate: Pick<ReloadingCertificate, "current" | "onChange">;
  /** When present, clients must present one of these certificates, or one issued by them. */
  readonly clientAuthorities?: Pick<ClientAuthorities, "current" | "onChange">;
  /** Also serves clients without a trusted certificate. Each of their requests must then be authenticated. */
  readonly isCertificateOptional?: boolean;
  /** Called for a client that is disconnected because of its certificate. */
  readonly onRejected?: (address: string, certificate: UntrustedCertificate) => void;
}

interface UntrustedCertificate {
  readonly isTrusted: false;
  readonly isPresent: boolean;
  readonly problem: string;
  readonly leaf?: X509Certificate | undefined;
}

export type ClientCertificate =
  | { readonly isTrusted: true; readonly commonName: string; readonly leaf?: X509Certificate | undefined }
  | UntrustedCertificate;

const MISSING: UntrustedCertificate = {
  isTrusted: false,
  isPresent: false,
  problem: "a client certificate is required",
};
/** The limit of RFC 5280, which OpenSSL does not enforce. */
const MAX_COMMON_NAME_LENGTH = 64;

interface Connections {
  serve(socket: Socket, isHttp2: boolean, certificate?: ClientCertificate): void;
  /** Ends a served connection, because a certificate that it may rely on is no longer trusted. */
  revoke(socket: Socket): void;
}

export function tlsServer(
  { certificate, clientAuthorities, isCertificateOptional, onRejected }: ServerTls,
  connections: Connections,
  clock: Clock,
): Server {
  /** Open connections, each with the trust list that accepted it. */
  const clients = new Map<TLSSocket, ClientTrust>();

  /** Node.js closes the socket of an untrusted client before it reports the failure, and these are lost with it. */
  const addresses = new WeakMap<TLSSocket, string | undefined>();
  const leaves = new WeakMap<TLSSocket, X509Certificate | undefined>();
  const remember = (socket: TLSSocket): void => {
    if (addresses.has(socket)) return;
    addresses.set(socket, socket.remoteAddress);
    socket.prependOnceListener("secure", () => leaves.set(socket, socket.getPeerX509Certificate()));
  };

  const accept = (socket: TLSSocket, trust: ClientTrust | undefined): void => {
    const client = trust && clientAuthorities && judge(socket, trust, clientAuthorities.current, clock.now());
    if (trust && client?.isTrusted) {
      clients.set(socket, trust);
      socket.once("close", () => clients.delete(socket));
    } else if (client?.isTrusted === false && !isCertificateOptional) {
      onRejected?.(socket.remoteAddress ?? "", client);
      return void socket.destroy();
    }
    connections.serve(socket, socket.alpnProtocol === "h2", client);
  };

  const fail = ({ code }: NodeJS.ErrnoException, socket: TLSSocket): void => {
    const address = addresses.get(socket) ?? socket.remoteAddress ?? "";
    if (code === "ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE") onRejected?.(address, MISSING);
    else if (socket.authorizationError) onRejected?.(address, untrusted(socket, leaves.get(socket)));
    socket.destroy();
  };

  /** A TLS server for the current certificates. It does not listen itself. */
  const createTerminator = (): Server => {
    const trust = clientAuthorities?.current;
    const options = {
      key: certificate.current.key,
      cert: certificate.current.certificate,
      ca: [...(trust?.ca ?? [])],
      minVersion: "TLSv1.2" as const,
      // A resumed session would skip the check of the client's certificate, and a renegotiation could replace the certificate.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      ALPNProtocols: ["h2", "http/1.1"],
      requestCert: trust !== undefined,
      // Where possible OpenSSL refuses clients, because it sends a "certificate required" alert.
      rejectUnauthorized: !isCertificateOptional && (trust?.reliesOnOpenSsl ?? true),
    };
    const server = createTlsServer(options, (socket) => accept(socket, trust)).on("tlsClientError", fail);
    // No other event has the socket during the handshake.
    if (trust && options.rejectUnauthorized) server.on("keylog", (_, socket) => remember(socket));
    return server;
  };

  // `setSecureContext` cannot change `rejectUnauthorized`, so new connections go to a new server.
  let terminator = createTerminator();
  certificate.onChange(() => {
    terminator = createTerminator();
  });
  clientAuthorities?.onChange(() => {
    terminator = createTerminator();
    for (const [trust, accepted] of Map.groupBy(clients, ([, trust]) => trust)) {
      const removed = trust.removedIn(clientAuthorities.current);
      for (const [socket] of accepted) {
        if (!reliesOn(socket, removed)) continue;
        clients.delete(socket);
        connections.revoke(socket);
      }
    }
  });
  return createServer({ noDelay: true }, (socket) => terminator.emit("connection", socket));
}

/** `trust` is the list that the handshake began with, which may since have changed to `current`. */
function judge(socket: TLSSocket, trust: ClientTrust, current: ClientTrust, now: number): ClientCertificate {
  const leaf = socket.getPeerX509Certificate();
  if (!trust.accepts(socket, now) || reliesOn(socket, trust === current ? [] : trust.removedIn(current)))
    return leaf ? untrusted(socket, leaf) : MISSING;
  return { isTrusted: true, commonName: leaf ? commonNameOf(leaf) : "", leaf };
}

export const commonNameOf = ({ subject }: X509Certificate): string =>
  /^CN=(.*)$/m.exec(subject ?? "")?.[1]?.slice(0, MAX_COMMON_NAME_LENGTH) ?? "";

/** `authorizationError` is OpenSSL's code, such as CERT_HAS_EXPIRED. */
const untrusted = ({ authorizationError }: TLSSocket, leaf: X509Certificate | undefined): UntrustedCertificate => ({
  leaf,
  isTrusted: false,
  isPresent: true,
  problem: `the client certificate is not trusted${authorizationError ? `: ${authorizationError}` : ""}`,
});
