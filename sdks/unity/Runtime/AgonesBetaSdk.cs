namespace Agones
{
    /// <summary>The component that has counters and lists in Agones 1.63 and earlier.</summary>
    public class AgonesBetaSdk : AgonesSdk
    {
    }
}
