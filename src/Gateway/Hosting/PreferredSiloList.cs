using OpSync.Gateway.Problems;
using Orleans.Messaging;

namespace OpSync.Gateway.Hosting;

/// <summary>
/// The silos that the Orleans client connects to, except those that have lost the database. The client sends all block reads of
/// a chain to one of these silos, which executes them itself.
/// </summary>
internal sealed class PreferredSiloList(IGatewayListProvider all, Outages outages) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => all.MaxStaleness;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => InitializeGatewayListProviderAsync(CancellationToken.None);

    public Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken) =>
        all.InitializeGatewayListProviderAsync(cancellationToken);

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(CancellationToken.None);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken)
    {
        IList<Uri> silos = await all.GetGatewaysAsync(cancellationToken);
        List<Uri> preferred = [.. silos.Where(s => !outages.SilosWithoutDatabase.Contains(s.Authority))];
        return preferred.Count > 0 ? preferred : silos;
    }
}
