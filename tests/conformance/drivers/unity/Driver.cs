// Runs the conformance harness's commands with the Unity components.
// The argument "example" runs the sample game instead, "quit" runs ShutDownAndQuit, and "game NAME" and "burst" run Games.
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using Agones;
using UnityEngine;

if (args.Length > 0 && args[0] == "example") return PlayerLoop.Run(null, new AgonesSdk(), new EchoGame());
if (args.Length > 0 && args[0] == "game") return Games.CheckThreadPool(PlayerLoop.Run(() => Games.Play(args[1])));

var alpha = new AgonesAlphaSdk { healthEnabled = false };
AgonesSdk beta = new AgonesBetaSdk { healthEnabled = false };
// Watches and pings have their own component, so that their failures are not attributed to a command.
var background = new AgonesSdk { healthEnabled = false };
var watches = new Dictionary<string, IDisposable>();
RpcException failure = null;
alpha.Failed += RecordFailure;
beta.Failed += RecordFailure;
if (args.Length > 0 && args[0] == "burst") return PlayerLoop.Run(() => Games.Burst(beta), beta);
if (args.Length > 0 && args[0] == "quit") return PlayerLoop.Run(ShutDownAndQuit, beta);
return PlayerLoop.Run(() => Protocol.Serve(Execute), alpha, beta, background);

async Task ShutDownAndQuit()
{
    Done(await beta.Ready());
    _ = beta.Shutdown();
}

async Task<object> Execute(string command, string a, string b)
{
    failure = null;
    switch (command)
    {
        case "connect":
            beta.connectTimeoutSecond = long.Parse(a) / 1000f;
            foreach (var sdk in new[] { alpha, beta, background }) sdk.requestTimeoutSecond = long.Parse(b) / 1000f;
            return Done(await beta.Connect());
        case "health":
            _ = background.Health();
            return null;
        case "watch":
            watches[a] = background.WatchGameServer(gameServer =>
            {
                PlayerLoop.AssertMainThread();
                Protocol.PrintUpdate(a, gameServer);
            });
            return null;
        case "unwatch":
            watches[a].Dispose();
            return null;
        default:
            return await Call(command, a, b);
    }
}

async Task<object> Call(string command, string a, string b) => command switch
{
    "gameserver" => Value(await beta.GameServer()),
    "ready" => Done(await beta.Ready()),
    "allocate" => Done(await beta.Allocate()),
    "shutdown" => Done(await beta.Shutdown()),
    "reserve" => Done(await beta.Reserve(TimeSpan.FromSeconds(long.Parse(a)))),
    "label" => Done(await beta.SetLabel(a, b)),
    "annotation" => Done(await beta.SetAnnotation(a, b)),
    "count" => Value(await beta.GetCounterCount(a)),
    "capacity" => Value(await beta.GetCounterCapacity(a)),
    "increment" => Done(await beta.IncrementCounter(a, long.Parse(b))),
    "decrement" => Done(await beta.DecrementCounter(a, long.Parse(b))),
    "set-count" => Done(await beta.SetCounterCount(a, long.Parse(b))),
    "set-capacity" => Done(await beta.SetCounterCapacity(a, long.Parse(b))),
    "values" => Value(await beta.GetListValues(a)),
    "length" => Value(await beta.GetListLength(a)),
    "contains" => Value(await beta.ListContains(a, b)),
    "append" => Done(await beta.AppendListValue(a, b)),
    "delete" => Done(await beta.DeleteListValue(a, b)),
    "list-capacity" => Value(await beta.GetListCapacity(a)),
    "set-list-capacity" => Done(await beta.SetListCapacity(a, long.Parse(b))),
    "player-connect" => Value(await alpha.PlayerConnect(a)),
    "player-disconnect" => Value(await alpha.PlayerDisconnect(a)),
    "player-connected" => Value(await alpha.IsPlayerConnected(a)),
    "players" => Value(await alpha.GetConnectedPlayers()),
    "player-count" => Value(await alpha.GetPlayerCount()),
    "player-capacity" => Value(await alpha.GetPlayerCapacity()),
    "set-player-capacity" => Done(await alpha.SetPlayerCapacity(long.Parse(a))),
    _ => throw new ArgumentException($"unknown command {command}"),
};

void RecordFailure(RpcException error)
{
    PlayerLoop.AssertMainThread();
    failure = error;
}

object Value(object value) => failure == null ? value : throw failure;

object Done(bool succeeded) => succeeded ? null : throw failure;
