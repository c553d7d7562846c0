using System.Text;

namespace OpSync.Devp2p.Rlpx;

/// <summary>An RLPx subprotocol that a node supports.</summary>
/// <param name="Name">1 to <see cref="NameSizeMax"/> ASCII characters.</param>
public readonly record struct Capability(string Name, uint Version)
{
    public const int NameSizeMax = 8;

    internal byte[] ToRlp() => RlpItem.ListOf(RlpItem.Of(Encoding.ASCII.GetBytes(Name)), RlpItem.Of(Version));

    public override string ToString() => $"{Name}/{Version}";
}

/// <summary>Assigns message ID ranges to the subprotocols of a connection.</summary>
internal static class Capabilities
{
    /// <summary>Ids below belong to the base protocol.</summary>
    public const int FirstId = 0x10;

    /// <summary>Returns the message ID offset of a subprotocol.</summary>
    /// <param name="ours">Our capabilities, with the number of IDs each uses.</param>
    /// <returns>Its first ID, or null if it is not the highest shared version of its name.</returns>
    /// <remarks>Shared protocols are assigned IDs in name order, using only the highest shared version of each.</remarks>
    public static int? FirstIdOf(
        Capability wanted, IReadOnlyDictionary<Capability, int> ours, IReadOnlyCollection<Capability> theirs)
    {
        int next = FirstId;
        foreach (IGrouping<string, Capability> versions in theirs.Where(ours.ContainsKey)
            .GroupBy(static common => common.Name).OrderBy(static group => group.Key, StringComparer.Ordinal))
        {
            Capability highest = versions.MaxBy(static common => common.Version);
            if (highest == wanted) return next;
            next += ours[highest];
        }

        return null;
    }
}
