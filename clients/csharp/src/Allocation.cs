namespace Stadion.Client;

/// <summary>An allocated game server. It is plain data, which System.Text.Json can store and load.</summary>
public sealed record Allocation
{
    /// <summary>The GameServer's name.</summary>
    public required string Name { get; init; }

    public required string Address { get; init; }

    /// <summary>The first port, or 0 if the server has none.</summary>
    public required int Port { get; init; }

    /// <summary><c>address:port</c>, with brackets around an IPv6 address.</summary>
    public string HostPort => Address.Contains(':') ? $"[{Address}]:{Port}" : $"{Address}:{Port}";

    public required IReadOnlyDictionary<string, int> Ports { get; init; }
    public required IReadOnlyList<ServerAddress> Addresses { get; init; }
    public required string NodeName { get; init; }

    /// <summary>The region that a multi-cluster request chose. Otherwise empty.</summary>
    public required string Region { get; init; }

    /// <summary>The URL that returned this result.</summary>
    public required string Endpoint { get; init; }

    public required IReadOnlyDictionary<string, string> Labels { get; init; }
    public required IReadOnlyDictionary<string, string> Annotations { get; init; }
    public required IReadOnlyDictionary<string, Counter> Counters { get; init; }
    public required IReadOnlyDictionary<string, ValueList> Lists { get; init; }

    /// <summary>True if an earlier request made the allocation.</summary>
    public bool Replayed { get; init; }

    internal static Allocation From(Body body, string endpoint) => new()
    {
        Name = body.GameServerName,
        Address = body.Address ?? "",
        Port = body.Ports?.FirstOrDefault()?.Port ?? 0,
        Ports = (body.Ports ?? []).DistinctBy(each => each.Name).ToDictionary(each => each.Name, each => each.Port),
        Addresses = body.Addresses ?? [],
        NodeName = body.NodeName ?? "",
        Region = body.Region ?? "",
        Endpoint = endpoint,
        Labels = body.Metadata?.Labels ?? [],
        Annotations = body.Metadata?.Annotations ?? [],
        Counters = body.Counters ?? [],
        Lists = (body.Lists ?? []).ToDictionary(each => each.Key, each => new ValueList(each.Value.Values ?? [], each.Value.Capacity)),
        Replayed = body.Replayed,
    };
}

public sealed record ServerAddress(string Type, string Address);

public sealed record Counter(long Count, long Capacity);

public sealed record ValueList(IReadOnlyList<string> Values, long Capacity);
