#nullable enable
using System;
using System.Globalization;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Agones
{
    /// <summary>Performs single HTTP exchanges with the SDK server.</summary>
    internal sealed class Transport : IDisposable
    {
        private const int MaxMessageBytes = 16 << 20;
        private readonly HttpClient http;
        private readonly string origin = "";
        private readonly string? configurationError;

        public Transport()
        {
            var handler = new HttpClientHandler { UseProxy = false, AllowAutoRedirect = false };
            http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
            Host = Variable("AGONES_SDK_GRPC_HOST", "127.0.0.1");
            var text = Variable("AGONES_SDK_HTTP_PORT", "9358");
            if (!ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) || port == 0)
            {
                configurationError = $"AGONES_SDK_HTTP_PORT must be a port from 1 to 65535, got \"{text}\"";
            }
            else if (Uri.CheckHostName(Host) == UriHostNameType.Unknown)
            {
                configurationError = $"AGONES_SDK_GRPC_HOST must be a host name or an IP address, got \"{Host}\"";
            }
            else
            {
                origin = new UriBuilder("http", Host, port).Uri.GetLeftPart(UriPartial.Authority);
            }
            Port = port;
        }

        public string Host { get; }
        public int Port { get; }

        public void Dispose() => http.Dispose();

        /// <summary>
        /// Returns the body of a 200 response. With <paramref name="onLine"/>, delivers it line by line instead, and
        /// the timeout covers only the headers. Every failure is an RpcException.
        /// </summary>
        public async Task<byte[]> ExchangeAsync(
            HttpMethod method, string path, byte[]? body,
            TimeSpan timeout, Action<byte[]>? onLine, CancellationToken token)
        {
            if (configurationError != null) throw new RpcException(StatusCode.InvalidArgument, configurationError);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(token);
            deadline.CancelAfter(timeout);
            try
            {
                token.ThrowIfCancellationRequested();
                using var request = CreateRequest(method, path, body);
                using var response = await SendAsync(request, deadline.Token).ConfigureAwait(false);
                var ok = response.StatusCode == HttpStatusCode.OK;
                if (ok && onLine != null) deadline.CancelAfter(Timeout.Infinite);
                var bytes = await ReadAsync(response.Content, ok ? onLine : null, deadline.Token).ConfigureAwait(false);
                return ok ? bytes : throw ServerError((int)response.StatusCode, bytes);
            }
            // .NET and Mono throw many different types for a broken or cancelled request.
            catch (Exception error) when (error is not RpcException)
            {
                if (token.IsCancellationRequested) throw new RpcException(StatusCode.Cancelled, "the SDK is closed");
                var server = $"the SDK server at {origin}";
                if (deadline.IsCancellationRequested)
                {
                    throw new RpcException(StatusCode.DeadlineExceeded, $"{server} did not respond in time");
                }
                var unsent = IsConnectFailure(error);
                var detail = unsent ? $"cannot connect to {server}" : $"lost the connection to {server}";
                throw new RpcException(StatusCode.Unavailable, detail, error) { Transient = true, Unsent = unsent };
            }
        }

        /// <summary>Mono ignores cancellation while it connects, so the wait is ended here.</summary>
        private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken token)
        {
            var cancelled = new TaskCompletionSource<HttpResponseMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
            using var registration = token.Register(() => cancelled.TrySetCanceled(token));
            var sending = http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, token);
            var first = await Task.WhenAny(sending, cancelled.Task).ConfigureAwait(false);
            if (first != sending) _ = sending.ContinueWith(Discard, TaskScheduler.Default);
            return await first.ConfigureAwait(false);

            static void Discard(Task<HttpResponseMessage> late)
            {
                if (late.Exception == null && !late.IsCanceled) late.Result.Dispose();
            }
        }

        private HttpRequestMessage CreateRequest(HttpMethod method, string path, byte[]? body)
        {
            var request = new HttpRequestMessage(method, origin + path);
            // Mono allows two connections per server by default, which two watches would use up.
            ServicePointManager.FindServicePoint(request.RequestUri).ConnectionLimit = int.MaxValue;
            // The runtime may resend a request that fails on a reused connection, so never reuse one.
            request.Headers.ConnectionClose = true;
            request.Headers.ExpectContinue = false;
            if (body != null)
            {
                request.Content = new ByteArrayContent(body) { Headers = { { "Content-Type", "application/json" } } };
            }
            return request;
        }

        private static async Task<byte[]> ReadAsync(
            HttpContent content, Action<byte[]>? onLine, CancellationToken token)
        {
            using var stream = await content.ReadAsStreamAsync().ConfigureAwait(false);
            using var message = new MemoryStream();
            var buffer = new byte[8192];
            int count;
            while ((count = await stream.ReadAsync(buffer.AsMemory(), token).ConfigureAwait(false)) > 0)
            {
                int start = 0, end;
                while (onLine != null && (end = Array.IndexOf(buffer, (byte)'\n', start, count - start)) >= 0)
                {
                    Append(start, end);
                    if (message.Length > 0) onLine(message.ToArray());
                    message.SetLength(0);
                    start = end + 1;
                }
                Append(start, count);
            }
            // Mono reports a truncated body as a normal end of stream.
            if (onLine == null && message.Length < content.Headers.ContentLength) throw new EndOfStreamException();
            return message.ToArray();

            void Append(int from, int to)
            {
                message.Write(buffer, from, to - from);
                if (message.Length > MaxMessageBytes) throw Json.Malformed("the message is over 16 MiB");
            }
        }

        private static RpcException ServerError(int httpStatus, byte[] body)
        {
            var code = httpStatus switch
            {
                503 => StatusCode.Unavailable,
                429 => StatusCode.ResourceExhausted,
                _ => StatusCode.Unknown,
            };
            var error = new RpcException(code, $"the SDK server returned HTTP {httpStatus}");
            try
            {
                var json = Json.ParseObject(body);
                if (!json["code"].IsNull) error = json.AsError();
            }
            catch (RpcException)
            {
                // Without an error body, the HTTP status is all that is known.
            }
            error.Transient = code != StatusCode.Unknown;
            return error;
        }

        private static bool IsConnectFailure(Exception error) => error switch
        {
            WebException { Status: WebExceptionStatus.ConnectFailure } => true,
            WebException { Status: WebExceptionStatus.NameResolutionFailure } => true,
            // Once connected, .NET wraps socket errors in an IOException.
            HttpRequestException { InnerException: SocketException } => true,
            HttpRequestException { InnerException: WebException inner } => IsConnectFailure(inner),
            _ => false,
        };

        private static string Variable(string name, string fallback) =>
            Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : fallback;
    }
}
