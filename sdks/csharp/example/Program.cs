// A UDP echo game. It replies "ACK: TEXT" to each datagram and shuts down on "EXIT".
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Agones;

// Any client can stop this game, so outside a Pod it listens only on loopback.
var fallback = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") != null ? "::" : "127.0.0.1";
var address = IPAddress.Parse(Environment.GetEnvironmentVariable("LISTEN_ADDRESS") ?? fallback);
var port = int.Parse(Environment.GetEnvironmentVariable("PORT") ?? "7654");
using var socket = new UdpClient(address.AddressFamily);
if (address.Equals(IPAddress.IPv6Any)) socket.Client.DualMode = true;
socket.Client.Bind(new IPEndPoint(address, port));

using var sdk = new AgonesSDK();
if (!await sdk.ConnectAsync()) return 1;
using var watch = sdk.WatchGameServer(gameServer => Console.WriteLine($"State: {gameServer.Status.State}"));
if (!Succeeded(await sdk.ReadyAsync())) return 1;

var sincePing = Stopwatch.StartNew();
while (true)
{
    // Ping from the game loop, so that a hung game becomes unhealthy.
    if (sincePing.Elapsed.TotalSeconds >= 1)
    {
        _ = sdk.HealthAsync();
        sincePing.Restart();
    }
    if (!socket.Client.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead)) continue;
    var datagram = await socket.ReceiveAsync();
    var text = Encoding.UTF8.GetString(datagram.Buffer, 0, Math.Min(datagram.Buffer.Length, 1024)).Trim();
    await socket.SendAsync(Encoding.UTF8.GetBytes($"ACK: {text}\n"), datagram.RemoteEndPoint);
    if (text == "EXIT") return Succeeded(await sdk.ShutDownAsync()) ? 0 : 1;
}

static bool Succeeded(Status status)
{
    if (status.StatusCode != StatusCode.OK) Console.Error.WriteLine(status);
    return status.StatusCode == StatusCode.OK;
}
