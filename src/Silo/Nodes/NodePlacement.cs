using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OpSync.Grains.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>
/// Assigns nodes to silos by rendezvous hashing of their names. When a silo joins or leaves, only its share moves.
/// </summary>
internal sealed class NodePlacement(IClusterMembershipService membership, ILocalSiloDetails self, TimeProvider time)
    : INodePlacement
{
    /// <summary>
    /// How long membership must be stable before nodes move. A moving node gets no blocks for a few seconds, so it waits until a
    /// rolling restart is over.
    /// </summary>
    private static readonly TimeSpan SettledAfter = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private (string Silos, long Since) _known = ("", 0);

    public SiloAddress? FindOther(string node)
    {
        ClusterMember[] silos =
            [.. membership.CurrentSnapshot.Members.Values.Where(static m => m.Status == SiloStatus.Active)];
        string names = string.Join(' ', silos.Select(static m => $"{m.SiloAddress}").Order(StringComparer.Ordinal));
        lock (_lock)
        {
            if (names != _known.Silos) _known = (names, time.GetTimestamp());
            if (time.GetElapsedTime(_known.Since) < SettledAfter) return null;
        }

        SiloAddress? home = silos.MaxBy(m => WeightOf(node, m.Name))?.SiloAddress;
        return self.SiloAddress.Equals(home) ? null : home;
    }

    private static ulong WeightOf(string node, string silo) =>
        BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{silo} {node}")));
}
