using System;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Agones;
using UnityEngine;

/// <summary>A UDP echo game. It replies "ACK: TEXT" to each datagram and shuts down on "EXIT".</summary>
[RequireComponent(typeof(AgonesSdk))]
public class EchoGame : MonoBehaviour
{
    private async void Start()
    {
        // Any client can stop this game, so outside a Pod it listens only on loopback.
        var fallback = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") != null ? "::" : "127.0.0.1";
        var address = IPAddress.Parse(Environment.GetEnvironmentVariable("LISTEN_ADDRESS") ?? fallback);
        var port = int.Parse(Environment.GetEnvironmentVariable("PORT") ?? "7654");
        using var socket = new UdpClient(address.AddressFamily);
        if (address.Equals(IPAddress.IPv6Any)) socket.Client.DualMode = true;
        socket.Client.Bind(new IPEndPoint(address, port));

        var agones = GetComponent<AgonesSdk>();
        agones.healthIntervalSecond = 1;
        using var watch = agones.WatchGameServer(gameServer => Debug.Log($"State: {gameServer.Status.State}"));
        if (!await agones.Connect() || !await agones.Ready())
        {
            Application.Quit(1);
            return;
        }

        string text;
        do
        {
            var datagram = await socket.ReceiveAsync();
            text = Encoding.UTF8.GetString(datagram.Buffer, 0, Math.Min(datagram.Buffer.Length, 1024)).Trim();
            var reply = Encoding.UTF8.GetBytes($"ACK: {text}\n");
            await socket.SendAsync(reply, reply.Length, datagram.RemoteEndPoint);
        } while (text != "EXIT");
        Application.Quit(await agones.Shutdown() ? 0 : 1);
    }
}
