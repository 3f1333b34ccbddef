namespace Stadion.Client;

/// <summary>
/// A call's idempotency key. The allocator decides which server a match has, so a new key only tells it to leave a cluster.
/// All other changes are for Agones, where the client has to replace a server.
/// </summary>
internal sealed class CallKey
{
    /// <summary>Ends a key that is sent with only the selectors for Ready servers, so that a repeat with that key is the same request.</summary>
    private const string ReadyOnly = "-ready";

    private readonly Plan plan;
    /// <summary>The servers and clusters that earlier keys led to.</summary>
    private readonly List<string> passed = [];

    public CallKey(Plan plan, string first)
    {
        (this.plan, Value) = (plan, first);
        if (plan.Replaces.Count > 0) Avoid(string.Join(',', plan.Replaces));
    }

    public string Value { get; private set; }

    public bool IsReadyOnly => Value.EndsWith(ReadyOnly, StringComparison.Ordinal);

    /// <summary>The key depends only on what it avoids, so a repeat of the call finds the same replacement. False if the name is not new.</summary>
    public bool Avoid(string name)
    {
        var times = passed.Count(each => each == name);
        passed.Add(name);
        Value = Plan.Digest($"{plan.Identity}\n{name}\n{times}");
        return times == 0;
    }

    /// <summary>Follows a response with an ended or lost server. False if no key can avoid it.</summary>
    public bool PassServer(string name)
    {
        if (!plan.Replaces.Contains(name)) Avoid(name);
        else if (plan.ReadyBody is not null && !IsReadyOnly) Value += ReadyOnly;
        else return false;
        return true;
    }
}
