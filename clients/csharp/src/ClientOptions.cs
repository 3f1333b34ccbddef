namespace Stadion.Client;

// Not a record, whose ToString() would show the token.
public sealed class ClientOptions
{
    /// <summary>The allocator's URL, or several in order of preference.</summary>
    public required IReadOnlyList<string> Urls { get; init; }

    /// <summary>Set it if all URLs are replicas of one cluster. Otherwise, a world without a region uses only the first.</summary>
    public bool SameCluster { get; init; }

    /// <summary>For requests that name none.</summary>
    public string Namespace { get; init; } = "default";

    /// <summary>The time for a call, not counting its Wait and Load. Default: 10 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>From <c>stadion token create</c>. It needs an https URL, except on loopback.</summary>
    public string? Token { get; init; }

    public string? TokenFile { get; init; }

    /// <summary>The PEM certificates that sign the allocator's certificate. Default: the system's authorities.</summary>
    public string? Ca { get; init; }

    public string? CaFile { get; init; }

    /// <summary>The PEM client certificate for mTLS.</summary>
    public string? CertFile { get; init; }

    public string? KeyFile { get; init; }
}
