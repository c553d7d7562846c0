using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Nodes;

/// <summary>The nodes in the configuration file of the service beside a command. The command changes the file, and waits until
/// the service goes by it.</summary>
internal sealed class ConfigFileNodeEditor(GatewayClient client, string file)
{
    private const int PollsMax = 120;

    /// <summary>A service looks at its configuration every few seconds.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>What <c>nodes add</c> has flags for, besides the name.</summary>
    private static readonly string[] s_flags =
        ["chain", "engine", "jwtSecret", "rpc", "opNode", "driver", "syncMode", "skipSyncStartCheck"];

    /// <summary>The file, if a command may change it unasked; else null.</summary>
    /// <remarks>Flags and variables of the service name nodes by their places in the list: a change of it would mix them
    /// up.</remarks>
    public static async Task<ConfigFileNodeEditor?> FindAsync(GatewayClient client, CancellationToken cancellationToken)
    {
        if (client.ConfigFile is not { } file || SpecialFile.Is(file) || !CanWrite(file)) return null;
        string[] names = [.. ExistingConfig.NodesOf(file).Select(static (name, i) => name ?? $"node-{i}")];
        return (await NodesCommand.AllAsync(client, cancellationToken)).All(n => !n.IsConfigured
            || names.Any(name => n.Name == name || n.Name.StartsWith(name + "-", StringComparison.Ordinal)))
            ? new ConfigFileNodeEditor(client, file) : null;
    }

    /// <summary>Adds a node, or changes the one of its name.</summary>
    /// <param name="chain">As it was typed; null if it was not.</param>
    /// <param name="secretFile">As it was typed; null if it was not.</param>
    /// <param name="isSaveRequested">True for <c>--save</c>. Without it, a file that does not take the node is no failure. The entry has
    /// nothing then that the command did not say, and names a copy of the secret: the file that was typed may be a passing
    /// one.</param>
    public async Task<NodeReport> AddAsync(
        NodePostJson post, string? chain, string? secretFile, bool isSaveRequested, CancellationToken cancellationToken)
    {
        NodeReport? previous = await GetNodeAsync(post.Name, cancellationToken);
        bool isNamed = ExistingConfig.NodesOf(file).Contains(post.Name);
        if (!isSaveRequested && (!CanSave(post) || (isNamed && previous is not { IsConfigured: true })))   // such as the name of a group
            return await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        NodeReport node = previous is { IsConfigured: true } && isNamed
            ? previous : await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        try
        {
            // The former copy stays until the file has taken the entry.
            bool isCopied = secretFile is not null && !isSaveRequested, hasCopy = isCopied && File.Exists(SecretOf(post.Name));
            if (isCopied && !hasCopy) await CopyAsync(post, cancellationToken);
            string? secret = secretFile is null ? null
                : isSaveRequested ? Path.GetFullPath(secretFile) : Path.GetFileName(SecretOf(post.Name));
            JsonObject entry = EntryOf(post, chain, secret);
            await ExistingConfig.AddNodeAsync(
                file, entry, cancellationToken, isSaveRequested ? [] : [.. s_flags.Where(s => !entry.ContainsKey(s))]);
            if (hasCopy) await CopyAsync(post, cancellationToken);
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException && !isSaveRequested && !isNamed)
        {
            if (File.Exists(SecretOf(post.Name))) File.Delete(SecretOf(post.Name));
            Terminal.WriteError(e is UsageException ? e.Message : $"The service has the node, but {file} stays as it was: {e.Message}");
            return node;
        }

        NodePostJson expected = isSaveRequested ? post : post with { SyncMode = post.SyncMode ?? SyncModeText.Format(default) };
        if (await UntilAsync(post.Name, n => n is { IsConfigured: true } && Matches(n, expected), cancellationToken))
        {
            Terminal.WriteError($"It stands in {file}.");
        }
        else if (!isSaveRequested && !isNamed && await HasConfigErrorAsync(cancellationToken))
        {
            // If the entry is the mistake, the service would refuse its next start.
            await RemoveEntryAsync(post.Name, cancellationToken);
            Terminal.WriteError($"The service has the node, but {file} does not: the service finds a mistake in it.");
        }
        else Terminal.WriteError($"The service does not go by {file} yet: 'opsync status' says why.");

        return await GetNodeAsync(post.Name, cancellationToken) ?? node;
    }

    /// <summary>Takes a node out of the file.</summary>
    /// <returns>True if the service has forgotten it for that; false if it has to be told.</returns>
    public async Task<bool> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        if (!ExistingConfig.NodesOf(file).Contains(name) || await GetNodeAsync(name, cancellationToken) is null) return false;
        await RemoveEntryAsync(name, cancellationToken);
        if (await UntilAsync(name, static n => n is not { IsConfigured: true }, cancellationToken))
            return await GetNodeAsync(name, cancellationToken) is null;
        throw new IOException($"{file} does not name it any more, but the service does not go by it: 'opsync status' says why.");
    }

    private async Task RemoveEntryAsync(string name, CancellationToken cancellationToken)
    {
        await ExistingConfig.RemoveNodeAsync(file, name, cancellationToken);
        string secret = SecretOf(name), text = await File.ReadAllTextAsync(file, cancellationToken);
        if (!text.Contains(Path.GetFileName(secret), StringComparison.Ordinal)) File.Delete(secret);   // others may name it too
    }

    /// <summary>True if a node is as it was asked for, as far as its report tells.</summary>
    private static bool Matches(NodeReport node, NodePostJson post) =>
        Uri.TryCreate(node.Address, UriKind.Absolute, out Uri? url)
        && url.Authority == new Uri(post.Engine ?? post.OpNode!).Authority
        && (post.SyncMode is null || post.SyncMode == SyncModeText.Format(node.SyncMode));

    private string SecretOf(string name) => $"{file}.{name}.jwt";

    /// <summary>False if a URL has a password, which others could read in the file, or if nobody knows whose the copy of the
    /// secret has to be.</summary>
    private bool CanSave(NodePostJson post) =>
        !new[] { post.Engine, post.Rpc, post.OpNode }.Any(static u => u?.Contains('@', StringComparison.Ordinal) == true)
        && (post.JwtSecret is null || Directory.Exists(AmbientConfig.Read(file).DataDir));

    private async Task CopyAsync(NodePostJson post, CancellationToken cancellationToken)
    {
        if (!NodeGrainKey.IsValidName(post.Name)) throw new UsageException($"'{post.Name}' is no name of a node.");
        string copy = SecretOf(post.Name);
        await NewFile.WriteAsync(
            copy, isForced: true, (stream, ct) => stream.WriteAsync(Encoding.ASCII.GetBytes(post.JwtSecret!), ct).AsTask(),
            cancellationToken, isPrivate: true);
        SpecialFile.GiveToOwnerOf(AmbientConfig.Read(file).DataDir, copy);   // root may run this for the user of the service
    }

    private async Task<bool> UntilAsync(string name, Func<NodeReport?, bool> condition, CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < PollsMax; polls++)
        {
            if (condition(await GetNodeAsync(name, cancellationToken))) return true;
            await Task.Delay(PollInterval, cancellationToken);
        }

        return false;
    }

    private async Task<NodeReport?> GetNodeAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<NodeReport>($"/v1/nodes/{Uri.EscapeDataString(name)}", cancellationToken);
        }
        catch (RemoteException e) when (e.IsUnknown)
        {
            return null;
        }
    }

    private async Task<bool> HasConfigErrorAsync(CancellationToken cancellationToken) =>
        (await client.GetAsync<StatusJson>("/v1/status", cancellationToken)).Verdict is { } health
        && health.Troubles.Any(static t => t.Code == "configurationMistake");

    private static bool CanWrite(string file)
    {
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>A node as the configuration has it.</summary>
    private static JsonObject EntryOf(NodePostJson post, string? chain, string? secret)
    {
        JsonObject entry = new() { ["name"] = post.Name };
        (string, string?)[] texts =
        [
            ("chain", chain), ("engine", post.Engine), ("jwtSecret", secret), ("rpc", post.Rpc), ("opNode", post.OpNode),
            ("driver", post.Driver), ("syncMode", post.SyncMode),
        ];
        foreach ((string setting, string? text) in texts)
        {
            if (text is not null) entry[setting] = text;
        }

        if (post.SkipSyncStartCheck) entry["skipSyncStartCheck"] = true;
        return entry;
    }
}
