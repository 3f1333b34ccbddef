#nullable enable
using System;
using System.Globalization;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Agones
{
    /// <summary>
    /// One HTTP/1.1 request on its own socket. Unity's HttpClient cannot be used: it loads classes by reflection that
    /// code stripping removes, and it fails a response that is quiet for five minutes.
    /// </summary>
    internal sealed class HttpConnection : IDisposable
    {
        private const int MaxLineLength = 16 << 10;
        private readonly NetworkStream stream;
        private readonly CancellationTokenRegistration cancellation;
        private readonly byte[] buffer = new byte[8192];
        private int start;
        private int end;
        private bool chunked;
        private long? contentLength;

        private HttpConnection(Socket socket, CancellationToken token)
        {
            stream = new NetworkStream(socket, ownsSocket: true);
            cancellation = token.Register(socket.Dispose);
        }

        /// <summary>Tries each address of the host. Cancelling <paramref name="token"/> closes the socket.</summary>
        public static async Task<HttpConnection> OpenAsync(string host, int port, CancellationToken token)
        {
            var addresses = IPAddress.TryParse(host, out var literal)
                ? new[] { literal }
                : await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);
            var failure = new SocketException((int)SocketError.HostNotFound);
            foreach (var address in addresses)
            {
                Socket? socket = null;
                try
                {
                    socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                    using (token.Register(socket.Dispose)) await socket.ConnectAsync(address, port).ConfigureAwait(false);
                    return new HttpConnection(socket, token);
                }
                catch (SocketException error)
                {
                    socket?.Dispose();
                    failure = error;
                }
            }
            throw failure;
        }

        public void Dispose()
        {
            cancellation.Dispose();
            stream.Dispose();
        }

        /// <summary>Sends the request and reads the response's headers. Returns the status code.</summary>
        public async Task<int> RequestAsync(string method, string authority, string path, byte[]? body)
        {
            var content = body == null ? "" : $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n";
            using var request = new MemoryStream();
            request.Write(Encoding.UTF8.GetBytes($"{method} {path} HTTP/1.1\r\nHost: {authority}\r\n"));
            request.Write(Encoding.UTF8.GetBytes($"Connection: close\r\n{content}\r\n"));
            request.Write(body);
            await stream.WriteAsync(request.ToArray()).ConfigureAwait(false);

            var words = (await ReadLineAsync().ConfigureAwait(false)).Split(' ');
            if (words.Length < 2 || !words[0].StartsWith("HTTP/1.", StringComparison.Ordinal))
            {
                throw new IOException("the response is not HTTP/1");
            }
            string line;
            while ((line = await ReadLineAsync().ConfigureAwait(false)).Length > 0)
            {
                var colon = line.IndexOf(':');
                var name = line.Substring(0, colon + 1).ToLowerInvariant();
                var value = line.Substring(colon + 1).Trim().ToLowerInvariant();
                if (name == "transfer-encoding:") chunked = value == "chunked";
                if (name == "content-length:") contentLength = ParseNumber(value, NumberStyles.None);
            }
            return ParseNumber(words[1], NumberStyles.None);
        }

        /// <summary>Delivers the body as it arrives. Throws EndOfStreamException if it is truncated.</summary>
        public async Task ReadBodyAsync(Action<ArraySegment<byte>> onData)
        {
            if (!chunked)
            {
                await CopyAsync(contentLength, onData).ConfigureAwait(false);
                return;
            }
            while (true)
            {
                var line = await ReadLineAsync().ConfigureAwait(false);
                var size = ParseNumber(line.Split(';')[0].Trim(), NumberStyles.AllowHexSpecifier);
                if (size == 0) return;
                await CopyAsync(size, onData).ConfigureAwait(false);
                await ReadLineAsync().ConfigureAwait(false);
            }
        }

        private static int ParseNumber(string text, NumberStyles style) =>
            int.TryParse(text, style, CultureInfo.InvariantCulture, out var number) && number >= 0
                ? number
                : throw new IOException("the response has an invalid status or length");

        /// <summary>Without a length, copies until the server closes the connection.</summary>
        private async Task CopyAsync(long? length, Action<ArraySegment<byte>> onData)
        {
            for (var left = length ?? long.MaxValue; left > 0;)
            {
                if (start == end && !await FillAsync().ConfigureAwait(false))
                {
                    if (length == null) return;
                    throw new EndOfStreamException("the response ended early");
                }
                var count = (int)Math.Min(left, end - start);
                onData(new ArraySegment<byte>(buffer, start, count));
                start += count;
                left -= count;
            }
        }

        private async Task<string> ReadLineAsync()
        {
            var line = new StringBuilder();
            while (line.Length < MaxLineLength)
            {
                if (start == end && !await FillAsync().ConfigureAwait(false))
                {
                    throw new EndOfStreamException("the response ended early");
                }
                var next = (char)buffer[start++];
                if (next == '\n') return line.ToString().TrimEnd('\r');
                line.Append(next);
            }
            throw new IOException("a response header is over 16 KiB");
        }

        private async Task<bool> FillAsync()
        {
            end = await stream.ReadAsync(buffer.AsMemory()).ConfigureAwait(false);
            start = 0;
            return end > 0;
        }
    }
}
