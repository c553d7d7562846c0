using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Heads;

/// <summary>Trusted sources that are configured on a gateway and not on the silos.</summary>
public sealed class GatewaySourceTests
{
    [Long]
    [Fact]
    public async Task Source_removed_from_the_gateway_settings_is_withdrawn_from_the_head_grain()
    {
        using TcpListener source = new(IPAddress.Loopback, 0);
        source.Start();
        GatewayChain chain = RpcHost.Chain(TestChain.Right.Spec);
        TrustedSourceSettings settings = new(new Uri($"http://{source.LocalEndpoint}/"), SourceKind.OpNode);
        await using RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [chain with { Sources = [settings] }] });
        IHeadGrain heads = host.Grains.GetHeads(TestChain.Id);
        await TestTime.UntilAsync(heads.GetReport, static r => r.Source is not null, static _ => "The source was not offered.");

        host.Services.GetRequiredService<ReloadableOptions<GatewaySettings>>().Publish(new GatewaySettings { Chains = [chain] });
        await TestTime.UntilAsync(heads.GetReport, static r => r.Source is null, static _ => "The source was not withdrawn.");
    }
}
