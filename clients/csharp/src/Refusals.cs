namespace Stadion.Client;

/// <summary>
/// Owns the namespaces for which every endpoint refuses checks, and decides when that ends the loop.
/// A refusal for one namespace may only mean that a result is wrong. So it must last for all named ones, and the client's own.
/// </summary>
internal sealed class Refusals(string own)
{
    /// <summary>One refusal may come from an allocator that is stopping, or from credentials that are being rotated.</summary>
    private const double RefusedMs = 1000;
    /// <summary>Long enough for an upgrade that began with the backend.</summary>
    private const double UnsupportedMs = 300_000;

    /// <summary>Error is set once the refusal has lasted too long.</summary>
    private readonly Dictionary<string, (double Since, AllocatorException? Error)> refused = [];
    private HashSet<string> named = [];

    /// <summary>Starts a round whose results are in these namespaces.</summary>
    public void Prune(IEnumerable<string> namespaces)
    {
        named = [.. namespaces];
        foreach (var each in refused.Keys.Except([.. named, own]).ToList()) refused.Remove(each);
    }

    public void Record(string @namespace, AllocatorException[] failures, double now)
    {
        var since = refused.Remove(@namespace, out var last) ? last.Since : now;
        if (failures.Length == 0 || !failures.All(each => each is NotAuthorizedException || LacksCall(each))) return;
        var isFinal = now - since >= (failures.Any(LacksCall) ? UnsupportedMs : RefusedMs);
        refused[@namespace] = (since, isFinal ? failures[0] : null);
    }

    /// <summary>The error that ends the loop, if any.</summary>
    public AllocatorException? Failure() => named.Count > 0 && named.All(each => ErrorOf(each) is not null) ? ErrorOf(own) : null;

    /// <summary>Every named namespace is refused, and no result leads to a check of the client's own.</summary>
    public bool NeedsOwnCheck() => named.Count > 0 && named.All(refused.ContainsKey) && !named.Contains(own);

    private AllocatorException? ErrorOf(string @namespace) => refused.GetValueOrDefault(@namespace).Error;

    /// <summary>Without a reason, it is from a gateway that does not route the call.</summary>
    private static bool LacksCall(AllocatorException error) => error is InvalidRequestException { Reason: null or "UNSUPPORTED" };
}
