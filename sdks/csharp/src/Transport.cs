#nullable enable
using System;
using System.Globalization;
using System.IO;
using System.Threading;
using System.Threading.Tasks;

namespace Agones
{
    /// <summary>Performs single HTTP exchanges with the SDK server.</summary>
    internal sealed class Transport
    {
        private const int MaxMessageBytes = 16 << 20;
        private const int IdleTimeoutMs = 1000;
        private readonly string authority = "";
        private readonly string? configurationError;
        private int pendingTasks;

        public Transport()
        {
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
                authority = new UriBuilder("http", Host, port).Uri.Authority;
            }
            Port = port;
        }

        public string Host { get; }
        public int Port { get; }

        /// <summary>Counts a task for <see cref="WaitUntilIdle"/>, and keeps its exception from being unobserved.</summary>
        public T Track<T>(T task) where T : Task
        {
            Interlocked.Increment(ref pendingTasks);
            _ = task.ContinueWith(
                done => (done.Exception, Interlocked.Decrement(ref pendingTasks)),
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            return task;
        }

        /// <summary>Mono can crash or hang if the process exits while cancelled tasks are still unwinding.</summary>
        public void WaitUntilIdle() => SpinWait.SpinUntil(() => Volatile.Read(ref pendingTasks) == 0, IdleTimeoutMs);

        /// <summary>
        /// Returns the body of a 200 response. With <paramref name="onLine"/>, delivers it line by line instead, and
        /// the timeout covers only the headers. Every failure is an RpcException.
        /// </summary>
        public async Task<byte[]> ExchangeAsync(
            string method, string path, byte[]? body,
            TimeSpan timeout, Action<byte[]>? onLine, CancellationToken token)
        {
            if (configurationError != null) throw new RpcException(StatusCode.InvalidArgument, configurationError);
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(token);
            deadline.CancelAfter(timeout);
            var connected = false;
            try
            {
                token.ThrowIfCancellationRequested();
                return await UnlessCancelled(Track(RunAsync(deadline.Token)), deadline.Token).ConfigureAwait(false);
            }
            // .NET and Mono throw many different types for a broken or closed socket.
            catch (Exception error) when (error is not RpcException)
            {
                if (token.IsCancellationRequested) throw new RpcException(StatusCode.Cancelled, "the SDK is closed");
                var server = $"the SDK server at http://{authority}";
                if (deadline.IsCancellationRequested)
                {
                    throw new RpcException(StatusCode.DeadlineExceeded, $"{server} did not respond in time");
                }
                var detail = $"{(connected ? "lost the connection to" : "cannot connect to")} {server}: {error.Message}";
                throw new RpcException(StatusCode.Unavailable, detail, error) { Transient = true, Unsent = !connected };
            }

            async Task<byte[]> RunAsync(CancellationToken cancellation)
            {
                using var connection = await HttpConnection.OpenAsync(Host, Port, cancellation).ConfigureAwait(false);
                connected = true;
                var status = await connection.RequestAsync(method, authority, path, body).ConfigureAwait(false);
                if (status != 200) throw ServerError(status, await ReadAsync(connection, null).ConfigureAwait(false));
                if (onLine != null) deadline.CancelAfter(Timeout.Infinite);
                return await ReadAsync(connection, onLine).ConfigureAwait(false);
            }
        }

        /// <summary>A name lookup cannot be cancelled, nor can a connection attempt on Mono, so the wait ends here.</summary>
        private static async Task<T> UnlessCancelled<T>(Task<T> work, CancellationToken token)
        {
            var cancelled = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
            using var registration = token.Register(() => cancelled.TrySetCanceled(token));
            var first = await Task.WhenAny(work, cancelled.Task).ConfigureAwait(false);
            return await first.ConfigureAwait(false);
        }

        private static async Task<byte[]> ReadAsync(HttpConnection connection, Action<byte[]>? onLine)
        {
            using var message = new MemoryStream();
            await connection.ReadBodyAsync(Receive).ConfigureAwait(false);
            return message.ToArray();

            void Receive(ArraySegment<byte> data)
            {
                int end;
                while (onLine != null && (end = data.AsSpan().IndexOf((byte)'\n')) >= 0)
                {
                    Append(data.Slice(0, end));
                    if (message.Length > 0) onLine(message.ToArray());
                    message.SetLength(0);
                    data = data.Slice(end + 1);
                }
                Append(data);
            }

            void Append(ArraySegment<byte> data)
            {
                message.Write(data.Array!, data.Offset, data.Count);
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

        private static string Variable(string name, string fallback) =>
            Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : fallback;
    }
}
