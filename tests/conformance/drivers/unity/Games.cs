// Games that treat the component in ways that Agones' package, or an earlier version of this one, allows.
using System;
using System.Threading.Tasks;
using Agones;
using Grpc.Core;
using UnityEngine;
using Status = Grpc.Core.Status;

internal static class Games
{
    /// <summary>Prints "playing", waits for an allocation, and shuts down.</summary>
    public static async Task Play(string name)
    {
        var sdk = PlayerLoop.Add(name switch
        {
            "hide" => new HidingSdk(),
            "override" => new OverridingSdk(),
            _ => new AgonesSdk(),
        });
        sdk.healthIntervalSecond = 0.05f;
        var allocated = new TaskCompletionSource<Status>();
        sdk.WatchGameServer(gameServer =>
        {
            if (gameServer.Status.State == "Allocated") allocated.SetResult(new Status(new Channel()));
        });
        Require(await sdk.Ready(), "Ready failed");

        if (name == "disable") sdk.enabled = false;
        else if (name != "override") PlayerLoop.UnloadScene();
        if (name == "replace") PlayerLoop.Add(new AgonesSdk { healthIntervalSecond = 0.05f });
        Console.WriteLine("playing");

        await allocated.Task;
        Require(sdk.healthEnabled == (name != "replace"), "The wrong component sends the pings");
        Require(
            Array.TrueForAll(AppDomain.CurrentDomain.GetAssemblies(), each => each.GetName().Name != "System.Net.Http"),
            "HttpClient was loaded, but code stripping breaks it and it fails quiet watches");
        if (name != "override") Require(await sdk.Shutdown(), "Shutdown failed");
    }

    private static void Require(bool condition, string message)
    {
        if (!condition) throw new InvalidOperationException(message);
    }

    private sealed class HidingSdk : AgonesSdk
    {
        // A subclass written for Agones has no "new", which only adds a compiler warning.
        private new void Update() { }
        private new void OnDestroy() { }
    }

    private sealed class OverridingSdk : AgonesSdk
    {
        private void Start() { }

        protected override void Update() => base.Update();

        protected override void OnDestroy()
        {
            _ = Shutdown();
            base.OnDestroy();
        }
    }
}

// Stand-ins for a library whose Status clashes with the SDK's. The alias above is the README's remedy.
namespace Grpc.Core
{
    internal sealed class Channel { }

    internal readonly struct Status
    {
        public Status(Channel channel) { }
    }
}
