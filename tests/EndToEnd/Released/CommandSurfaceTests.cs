using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>This build's command line offers everything that the released version did.</summary>
public sealed class CommandSurfaceTests
{
    [Fact]
    public Task Released_commands_and_flags_still_exist() => Surface.AssertOffersAsync("commands.txt", CommandSurface.Commands());

    [Fact]
    public Task Released_settings_still_exist() => Surface.AssertOffersAsync("settings.txt", CommandSurface.Settings());

    [Fact]
    public Task Released_environment_variables_still_exist() =>
        Surface.AssertOffersAsync("variables.txt", CommandSurface.Variables());

    [Fact]
    public Task Released_exit_codes_are_unchanged() => Surface.AssertOffersAsync("exit-codes.txt", CommandSurface.ExitCodes());

    [Fact]
    public Task Released_JSON_output_fields_still_exist() =>
        Surface.AssertOffersAsync("command-json.txt", CommandSurface.JsonFields());
}
