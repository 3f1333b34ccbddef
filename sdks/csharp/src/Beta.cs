#nullable enable
using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace Agones
{
    internal sealed class Beta : IAgonesBetaSDK
    {
        private readonly Client client;

        public Beta(Client client) => this.client = client;

        public Task<long> GetCounterCountAsync(string key) =>
            client.GetAsync(CounterPath(key), json => json["count"].AsLong());

        public Task<long> GetCounterCapacityAsync(string key) =>
            client.GetAsync(CounterPath(key), json => json["capacity"].AsLong());

        public Task IncrementCounterAsync(string key, long amount) => AddAsync(key, amount, 1);

        public Task DecrementCounterAsync(string key, long amount) => AddAsync(key, amount, -1);

        public Task SetCounterCountAsync(string key, long amount) =>
            client.SendAsync("PATCH", CounterPath(key), ("count", amount));

        public Task SetCounterCapacityAsync(string key, long amount) =>
            client.SendAsync("PATCH", CounterPath(key), ("capacity", amount));

        public Task<IList<string>> GetListValuesAsync(string key) =>
            client.GetAsync<IList<string>>(ListPath(key), json => json["values"].AsStrings());

        public Task<int> GetListLengthAsync(string key) =>
            client.GetAsync(ListPath(key), json => json["values"].AsStrings().Count);

        public Task<long> GetListCapacityAsync(string key) =>
            client.GetAsync(ListPath(key), json => json["capacity"].AsLong());

        public Task<bool> ListContainsAsync(string key, string value) =>
            client.GetAsync(ListPath(key), json => json["values"].AsStrings().Contains(value));

        public Task SetListCapacityAsync(string key, long amount) =>
            client.SendAsync("PATCH", ListPath(key), ("capacity", amount));

        public Task AppendListValueAsync(string key, string value) =>
            client.SendAsync("POST", $"{ListPath(key)}:addValue", ("value", value));

        public Task DeleteListValueAsync(string key, string value) =>
            client.SendAsync("POST", $"{ListPath(key)}:removeValue", ("value", value));

        /// <summary>Does nothing, because AgonesSDK owns the client.</summary>
        public void Dispose() { }

        private Task AddAsync(string key, long amount, int sign) => amount < 0
            ? Task.FromException(new ArgumentOutOfRangeException(nameof(amount), amount, "Must not be negative."))
            : client.SendAsync("PATCH", CounterPath(key), ("countDiff", sign * amount));

        // Older SDK servers have only the beta routes.
        private static string CounterPath(string key) => $"/v1beta1/counters/{Uri.EscapeDataString(key)}";

        private static string ListPath(string key) => $"/v1beta1/lists/{Uri.EscapeDataString(key)}";
    }
}
