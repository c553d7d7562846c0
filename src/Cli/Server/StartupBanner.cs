using OpSync.Cli.Output;

namespace OpSync.Cli.Server;

/// <summary>The banner printed when the service has started.</summary>
internal static class StartupBanner
{
    /// <summary>Prints the service's addresses, one per line, with labels if the output is a terminal.</summary>
    /// <param name="signInLink">Printed only if <see cref="Terminal.MayShowSecrets"/>; or null.</param>
    public static void Print(string version, IReadOnlyList<(string For, string Address)> addresses, string? signInLink)
    {
        if (Terminal.Width is null)
        {
            foreach ((_, string address) in addresses) Console.Out.WriteLine(address);
            return;
        }

        Console.Out.WriteLine($"\nOpSync {version} runs until ctrl-C. It can be reached at\n");
        int margin = addresses.Max(static a => a.For.Length);
        foreach ((string use, string address) in addresses) Console.Out.WriteLine($"  {use.PadRight(margin)}  {address}");
        if (signInLink is not null && Terminal.MayShowSecrets)
            Console.Out.WriteLine($"\nThis link signs the dashboard in as an administrator:\n\n  {signInLink}");
        Console.Out.WriteLine("\n'opsync status --watch' in another terminal shows its status.\n");
    }
}
