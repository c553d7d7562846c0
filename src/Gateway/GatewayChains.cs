using System.Globalization;
using Microsoft.Extensions.Options;

namespace OpSync.Gateway;

/// <summary>Finds the current snapshot of a chain by ID or name. The set of chains changes only on restart.</summary>
public sealed class GatewayChains(IOptionsMonitor<GatewaySettings> settings)
{
    public IReadOnlyList<GatewayChain> All => settings.CurrentValue.Chains;

    /// <summary>The chain with this decimal id or name, or null.</summary>
    public GatewayChain? Find(string text) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)
        ? Find(id)
        : All.FirstOrDefault(c => c.Name.Equals(text, StringComparison.OrdinalIgnoreCase));

    public GatewayChain? Find(ulong chainId) => All.FirstOrDefault(c => c.ChainId == chainId);
}
