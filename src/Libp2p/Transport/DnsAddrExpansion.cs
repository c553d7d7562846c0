using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Libp2p.Transport;

/// <summary>
/// Expands a /dnsaddr name to the <c>dnsaddr=ADDRESS</c> entries in the TXT records of <c>_dnsaddr.NAME</c> (multiaddr spec,
/// dnsaddr). Entries may be /dnsaddr names themselves.
/// </summary>
internal sealed class DnsAddrExpansion(ITxtLookup records)
{
    /// <summary>Names looked up for one dial.</summary>
    public const int LookupsMax = 8;

    /// <summary>Addresses taken from all of them.</summary>
    public const int AddressesMax = 32;

    private const string Prefix = "dnsaddr=";

    /// <summary>Returns the addresses with /dnsaddr names expanded. Other addresses keep their positions.</summary>
    /// <param name="addresses">Addresses of one peer.</param>
    /// <param name="expected">The expected peer; listed addresses of other peers are omitted.</param>
    /// <param name="cancellationToken">Stops the lookups; unresolved names are omitted.</param>
    public async ValueTask<IReadOnlyList<Multiaddr>> ExpandAsync(
        IReadOnlyList<Multiaddr> addresses, PeerId? expected, CancellationToken cancellationToken)
    {
        if (!addresses.Any(static a => a.HostKind == HostKind.DnsAddr)) return addresses;
        List<Multiaddr> found = [];
        Stack<(Multiaddr Address, bool IsListed)> open = new(addresses.Reverse().Select(static a => (a, false)));
        int lookups = 0;
        int listed = 0;
        while (open.TryPop(out (Multiaddr Address, bool IsListed) next))
        {
            if (next.Address.HostKind != HostKind.DnsAddr)
            {
                if (!next.IsListed || listed++ < AddressesMax) found.Add(next.Address);
                continue;
            }

            if (lookups >= LookupsMax) continue;
            lookups++;
            PeerId? wanted = next.Address.PeerId ?? expected;
            IReadOnlyList<string> texts;
            try
            {
                texts = await records.FindAsync("_dnsaddr." + next.Address.Host, cancellationToken);
            }
            catch (OperationCanceledException)
            {
                lookups = LookupsMax;
                continue;
            }

            foreach (string text in texts.Take(AddressesMax).Reverse())
            {
                if (text.StartsWith(Prefix, StringComparison.Ordinal)
                    && Multiaddr.TryParse(text[Prefix.Length..], out Multiaddr? address)
                    && (wanted is null || address.PeerId == wanted))
                {
                    open.Push((address, true));
                }
            }
        }

        return found;
    }
}
