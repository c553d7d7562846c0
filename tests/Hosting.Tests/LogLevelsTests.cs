using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace OpSync.Hosting.Tests;

public sealed class LogLevelsTests
{
    [Theory]
    [InlineData("Orleans.Messaging", LogLevel.Error, LogLevel.Information, false)]
    [InlineData("Orleans.Messaging", LogLevel.Error, LogLevel.Debug, true)]
    [InlineData("Orleans.Messaging", LogLevel.Error, LogLevel.Debug, false, true)]
    [InlineData("OpSync.Modules.Heads.Following", LogLevel.Warning, LogLevel.Information, false)]
    [InlineData("OpSync.Modules.Heads.Following", LogLevel.Error, LogLevel.Information, true)]
    public async Task Failed_calls_during_shutdown_are_logged_only_when_debugging(
        string category, LogLevel level, LogLevel chosen, bool isLogged, bool hasQuietShutdown = false)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.SetLevels(chosen, token, hasQuietShutdown).AddConsole();
        using IHost host = builder.Build();
        ILogger log = host.Services.GetRequiredService<ILoggerFactory>().CreateLogger(category);
        await host.StartAsync(token);
        Assert.True(log.IsEnabled(level));

        await host.StopAsync(token);

        Assert.Equal(isLogged, log.IsEnabled(level));
    }
}
