#nullable enable
using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using Agones.Dev.Sdk;

namespace Agones
{
    /// <summary>
    /// The game server lifecycle, counters and lists. In all three interfaces, methods that return a
    /// <see cref="Status"/> report failure in it, and the others throw <see cref="RpcException"/>.
    /// </summary>
    public interface IAgonesSDK : IAgonesBetaSDK
    {
        /// <summary>Marks the GameServer as available for allocation.</summary>
        Task<Status> ReadyAsync();
        /// <summary>Marks the GameServer as Allocated.</summary>
        Task<Status> AllocateAsync();
        /// <summary>Protects the GameServer from allocation and scale-down. Zero seconds means indefinitely.</summary>
        Task<Status> ReserveAsync(long seconds);
        /// <summary>Asks for the GameServer to be deleted.</summary>
        Task<Status> ShutDownAsync();
        /// <summary>Sends a ping in the background. At most one is in flight and one is queued.</summary>
        Task<Status> HealthAsync();
        /// <summary>Sets the label <c>agones.dev/sdk-KEY</c>.</summary>
        Task<Status> SetLabelAsync(string key, string value);
        /// <summary>Sets the annotation <c>agones.dev/sdk-KEY</c>.</summary>
        Task<Status> SetAnnotationAsync(string key, string value);
        Task<GameServer> GetGameServerAsync();
        /// <summary>
        /// Reports the current GameServer and each change until the result is disposed. Callbacks run on the thread
        /// pool, one at a time. Disposing does not wait for a running callback.
        /// </summary>
        IDisposable WatchGameServer(Action<GameServer> callback);
        IAgonesAlphaSDK Alpha();
        IAgonesBetaSDK Beta();
    }

    /// <summary>Player tracking. The SDK server needs the PlayerTracking feature gate.</summary>
    public interface IAgonesAlphaSDK : IDisposable
    {
        /// <summary>Returns false if the player was already connected.</summary>
        Task<bool> PlayerConnectAsync(string id);
        /// <summary>Returns false if the player was not connected.</summary>
        Task<bool> PlayerDisconnectAsync(string id);
        Task<bool> IsPlayerConnectedAsync(string id);
        Task<List<string>> GetConnectedPlayersAsync();
        Task<long> GetPlayerCountAsync();
        Task<long> GetPlayerCapacityAsync();
        Task<Status> SetPlayerCapacityAsync(long count);
    }

    /// <summary>Counters and lists. Each key must be declared in the GameServer's spec.</summary>
    public interface IAgonesBetaSDK : IDisposable
    {
        Task<long> GetCounterCountAsync(string key);
        Task<long> GetCounterCapacityAsync(string key);
        /// <exception cref="ArgumentOutOfRangeException">The amount is negative.</exception>
        Task IncrementCounterAsync(string key, long amount);
        /// <exception cref="ArgumentOutOfRangeException">The amount is negative.</exception>
        Task DecrementCounterAsync(string key, long amount);
        Task SetCounterCountAsync(string key, long amount);
        Task SetCounterCapacityAsync(string key, long amount);
        Task<IList<string>> GetListValuesAsync(string key);
        Task<int> GetListLengthAsync(string key);
        Task<long> GetListCapacityAsync(string key);
        Task<bool> ListContainsAsync(string key, string value);
        Task SetListCapacityAsync(string key, long amount);
        Task AppendListValueAsync(string key, string value);
        Task DeleteListValueAsync(string key, string value);
    }
}
