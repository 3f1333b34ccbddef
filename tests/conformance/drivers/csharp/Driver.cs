// Runs the conformance harness's commands with the NuGet package, on .NET or Mono.
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using Agones;

Exception lastError = null;
using var sdk = new AgonesSDK { OnError = error => lastError = error };
var watches = new Dictionary<string, IDisposable>();

// On .NET, the code after an await runs on the SDK's threads, as in a console game.
if (Type.GetType("Mono.Runtime") == null) Protocol.Serve(Execute).GetAwaiter().GetResult();
else MainThread.Run(() => Protocol.Serve(Execute));

async Task<object> Execute(string command, string a, string b) => command switch
{
    "connect" => await Connect(long.Parse(a), long.Parse(b)),
    "health" => Run(() => sdk.HealthAsync()),
    "watch" => Run(() => watches[a] = sdk.WatchGameServer(gameServer => Protocol.PrintUpdate(a, gameServer))),
    "unwatch" => Run(watches[a].Dispose),
    "gameserver" => await sdk.GetGameServerAsync(),
    "ready" => await Done(sdk.ReadyAsync()),
    "allocate" => await Done(sdk.AllocateAsync()),
    "shutdown" => await Done(sdk.ShutDownAsync()),
    "reserve" => await Done(sdk.ReserveAsync(long.Parse(a))),
    "label" => await Done(sdk.SetLabelAsync(a, b)),
    "annotation" => await Done(sdk.SetAnnotationAsync(a, b)),
    "count" => await sdk.GetCounterCountAsync(a),
    "capacity" => await sdk.GetCounterCapacityAsync(a),
    "increment" => await Done(sdk.IncrementCounterAsync(a, long.Parse(b))),
    "decrement" => await Done(sdk.DecrementCounterAsync(a, long.Parse(b))),
    "set-count" => await Done(sdk.SetCounterCountAsync(a, long.Parse(b))),
    "set-capacity" => await Done(sdk.SetCounterCapacityAsync(a, long.Parse(b))),
    "values" => await sdk.GetListValuesAsync(a),
    "length" => await sdk.GetListLengthAsync(a),
    "contains" => await sdk.ListContainsAsync(a, b),
    "append" => await Done(sdk.AppendListValueAsync(a, b)),
    "delete" => await Done(sdk.DeleteListValueAsync(a, b)),
    "list-capacity" => await sdk.GetListCapacityAsync(a),
    "set-list-capacity" => await Done(sdk.SetListCapacityAsync(a, long.Parse(b))),
    "player-connect" => await sdk.Alpha().PlayerConnectAsync(a),
    "player-disconnect" => await sdk.Alpha().PlayerDisconnectAsync(a),
    "player-connected" => await sdk.Alpha().IsPlayerConnectedAsync(a),
    "players" => await sdk.Alpha().GetConnectedPlayersAsync(),
    "player-count" => await sdk.Alpha().GetPlayerCountAsync(),
    "player-capacity" => await sdk.Alpha().GetPlayerCapacityAsync(),
    "set-player-capacity" => await Done(sdk.Alpha().SetPlayerCapacityAsync(long.Parse(a))),
    _ => throw new ArgumentException($"unknown command {command}"),
};

async Task<object> Connect(long connectMs, long callMs)
{
    sdk.RequestTimeoutSec = callMs / 1000.0;
    return await sdk.ConnectAsync(connectMs / 1000.0) ? null : throw lastError;
}

static async Task<object> Done(Task call)
{
    await call;
    var status = call is Task<Status> result ? result.Result : Status.DefaultSuccess;
    return status.StatusCode == StatusCode.OK ? null : throw new RpcException(status);
}

static object Run(Action action)
{
    action();
    return null;
}
