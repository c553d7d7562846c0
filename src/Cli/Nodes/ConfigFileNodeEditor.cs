using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Nodes;

/// <summary>Edits the nodes in the local service's configuration file and waits until the service has reloaded it.</summary>
/// <remarks>
/// A new node is written to the file only on request or if no service is running, because the next deployment may overwrite the
/// file. Otherwise the service stores it.
/// </remarks>
internal sealed class ConfigFileNodeEditor(GatewayClient client, string file)
{
    private const int PollsMax = 120;

    /// <summary>Poll interval while waiting for a reload. The service checks its configuration every few seconds.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private static readonly string[] UrlSettings = ["engine", "rpc", "opNode"];

    private readonly SettingValues _values = AmbientConfig.Read(file);
    private bool _hasBackup;

    /// <summary>Writes a node to the file, if it belongs there.</summary>
    /// <param name="edit">The settings from the command line.</param>
    /// <param name="secretFile">The value from the command line, or null.</param>
    /// <param name="isSaveRequested">
    /// True for <c>--save</c>. Otherwise the entry references a copy of the secret, because the given file may be temporary.
    /// </param>
    /// <returns>The node's report, and false if no service is running.</returns>
    public async Task<(NodeReport Node, bool IsRunning)> AddAsync(
        string name, NodeEditJson edit, string? secretFile, bool isSaveRequested, CancellationToken cancellationToken)
    {
        if (!NodeGrainKey.IsValidName(name)) return (await StoreAsync(), true);   // the service explains the error
        JsonObject existing = ExistingConfig.NodeOf(file, name) ?? [];
        NodeReport? previous;
        try
        {
            previous = await GetNodeAsync(name, cancellationToken);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError && IsStopped() && CanWrite())
        {
            if (PrepareChange(name, existing, edit, secretFile, isSaveRequested) is { } offline)
                await WriteAsync(name, offline, cancellationToken);
            Terminal.WriteError($"No service is running. Saved node '{name}' in {file}, without checking its connection.");
            if (existing.Count == 0)
                Terminal.WriteError("This entry replaces any node of that name that the service has stored.");
            WarnIfEngineIsRpc(existing, edit);
            WarnIfPaired();
            return (ReportOf(name, edit), false);
        }

        bool isEntry = previous is { IsConfigured: true } && existing.Count > 0;
        if (!isSaveRequested && !(isEntry && CanWrite())) return (await StoreAsync(), true);
        if (previous is { IsConfigured: false }) edit = await IncludeStoredAsync(previous, edit, cancellationToken);
        if (PrepareChange(name, existing, edit, secretFile, isSaveRequested) is { } change)
        {
            if (!isSaveRequested) CheckIsNotPaired();
            CheckIsServiceFile(canObserveReload: !await IsLoadedAsync(previous, edit, cancellationToken));
            if (isEntry) await WriteAsync(name, change, cancellationToken);
            else await StoreAndWriteAsync(name, edit, change, isNew: previous is null, cancellationToken);
        }

        NodeReport? node = await UntilAsync(name, n => IsLoadedAsync(n, edit, cancellationToken), cancellationToken);
        Terminal.WriteError($"Saved node '{name}' in {file}.");
        WarnIfEngineIsRpc(existing, edit);
        WarnIfPaired();
        return (node!, true);

        Task<NodeReport> StoreAsync() => NodeAddCommand.StoreAsync(client, name, edit, cancellationToken);
    }

    /// <summary>Applies a merge patch to a node's entry, which is created if necessary.</summary>
    public static Task PatchAsync(string file, string name, JsonObject patch, CancellationToken cancellationToken)
    {
        JsonObject entry = new() { ["name"] = name };
        List<string> removed = [];
        foreach ((string setting, JsonNode? value) in patch)
        {
            if (value is null) removed.Add(setting);
            else entry[setting] = value.DeepClone();
        }

        return ExistingConfig.AddNodeAsync(file, entry, cancellationToken, [.. removed]);
    }

    /// <summary>Removes a node, or a discovery entry with all its nodes, from the file.</summary>
    /// <returns>True if the service removed the node as a result; false if it must be removed through the API.</returns>
    public async Task<bool> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        string?[] entries = ExistingConfig.NodesOf(file);
        if (!entries.Contains(name) || !CanWrite()) return false;
        IReadOnlyList<NodeReport> nodes = await NodesCommand.AllAsync(client, cancellationToken);

        // Flags and environment variables refer to nodes by list index, so removing an entry could apply them to the wrong node.
        string[] names = [.. entries.Select(static (entry, i) => entry ?? $"node-{i}")];
        bool hasOtherSource = nodes.Any(n => n.IsConfigured && EntryOf(n) is null);
        NodeReport? member = nodes.FirstOrDefault(n => n.Name == name)
            ?? nodes.FirstOrDefault(n => n.IsConfigured && EntryOf(n) == name);
        if (hasOtherSource || member is null) return false;
        if (member.IsConfigured) CheckIsServiceFile(canObserveReload: true);
        await ExistingConfig.RemoveNodeAsync(file, name, cancellationToken, _hasBackup);
        _hasBackup = true;
        Terminal.WriteError($"Deleted the entry '{name}' from {file}. The previous file is {ExistingConfig.BackupOf(file)}.");
        string secret = SecretOf(name);
        string text = await File.ReadAllTextAsync(file, cancellationToken);
        if (!text.Contains(Path.GetFileName(secret), StringComparison.Ordinal)) File.Delete(secret);   // unless others use it
        NodeReport? remaining = await UntilAsync(
            member.Name, static n => Task.FromResult(n is not { IsConfigured: true }), cancellationToken);
        WarnIfPaired();
        return remaining is null || remaining.Name != name;

        // The name of a discovered node starts with the name of its entry.
        string? EntryOf(NodeReport node) => names
            .Where(entry => node.Name == entry || node.Name.StartsWith(entry + "-", StringComparison.Ordinal))
            .MaxBy(static entry => entry.Length);
    }

    /// <summary>Returns the change to a node's entry, or null if the entry already has the requested settings.</summary>
    private EntryChange? PrepareChange(
        string name, JsonObject existing, NodeEditJson edit, string? secretFile, bool isSaveRequested)
    {
        if (existing.Count == 0 && edit is { Engine: null, OpNode: null, Rpc: null })
            throw new UsageException(NodeAddCommand.UrlRequired);

        // The file holds the path of the secret.
        JsonObject patch = (edit with { JwtSecret = null }).KeepObserved(existing["driver"]?.ToString()).ToPatch();
        bool isCopied = secretFile is not null && !isSaveRequested && !HasSecret(existing, edit.JwtSecret);
        if (isCopied) patch["jwtSecret"] = Path.GetFileName(SecretOf(name));
        else if (isSaveRequested && secretFile is not null) patch["jwtSecret"] = Path.GetFullPath(secretFile);

        string[] changed = [.. patch.Where(s => !JsonNode.DeepEquals(s.Value, existing[s.Key])).Select(static s => s.Key)];
        string? setting = changed.Intersect(UrlSettings).FirstOrDefault(s => MayHaveSecret((string?)patch[s]));
        if (!isSaveRequested && setting is not null)
        {
            throw new CommandFailedException(
                $"Nothing was changed: the {setting} URL may contain a password or key, which {file} would hold in plain text. "
                + "Add --save to write it anyway.");
        }

        if (isCopied) return new EntryChange(patch, edit.JwtSecret);
        return changed.Length > 0 ? new EntryChange(patch, Secret: null) : null;
    }

    private static bool MayHaveSecret(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && (url.UserInfo.Length > 0 || url.PathAndQuery != "/");

    /// <summary>Adds a stored node's settings to an edit, because its new entry in the file will replace them.</summary>
    private async Task<NodeEditJson> IncludeStoredAsync(NodeReport node, NodeEditJson edit, CancellationToken cancellationToken)
    {
        if (edit.OpNode is not null) return edit.KeepObserved(node.Driver);
        if (await GetSettingsAsync(node.Name, cancellationToken) is not { } stored) return edit;
        List<string> missing = [];
        if (stored.HasJwtSecret && edit.Engine is null) missing.Add("--engine");
        if (stored.HasJwtSecret && edit.JwtSecret is null) missing.Add("--jwt-secret");
        if (stored.HasRpc && edit.Rpc is null) missing.Add("--rpc");
        if (missing.Count > 0)
        {
            throw new UsageException(
                $"Nothing was changed: to move '{node.Name}' to {file}, repeat {string.Join(" and ", missing)}. "
                + "The service never returns stored secrets or URLs.");
        }

        return IncludeStored(edit, node, stored);
    }

    internal static NodeEditJson IncludeStored(NodeEditJson edit, NodeReport node, NodeSettingsJson stored) => edit with
    {
        Driver = edit.Driver ?? stored.Driver,
        Head = edit.Head ?? node.KeptAt,
        SyncMode = edit.SyncMode ?? (node.SyncMode == default ? null : SyncModeText.Format(node.SyncMode)),
        SkipSyncStartCheck = edit.SkipSyncStartCheck ?? stored.SkipSyncStartCheck,
    };

    /// <summary>Has the service validate a node before it is written to the file.</summary>
    private async Task StoreAndWriteAsync(
        string name, NodeEditJson edit, EntryChange change, bool isNew, CancellationToken cancellationToken)
    {
        NodeReport node = await NodeAddCommand.StoreAsync(client, name, edit, cancellationToken);
        if (_values.Entries(Settings.Chains).Count > 1) change.Patch["chain"] ??= $"{node.ChainId}";
        try
        {
            await WriteAsync(name, change, cancellationToken);
        }
        catch (Exception e) when (e is UsageException or IOException or CommandFailedException)
        {
            if (isNew) await client.SendAsync(HttpMethod.Delete, NodesCommand.PathOf(name), null, cancellationToken);
            else Terminal.WriteError($"The service has the new settings of node '{name}', but the file does not.");
            throw;
        }
    }

    private void CheckIsNotPaired()
    {
        if (!_values.Has(Settings.PairUrl)) return;
        throw new CommandFailedException(
            $"Nothing was changed: the node is defined in {file}, which the other instance of the HA pair does not read. "
            + "Run the command with --save on both instances.");
    }

    /// <summary>Rejects a copy of the service's configuration file, since editing it would have no effect.</summary>
    /// <param name="canObserveReload">True if the change will be visible in the node's report.</param>
    private void CheckIsServiceFile(bool canObserveReload)
    {
        if (_values.Has(Settings.Postgres)) return;   // the loaded file is recorded only in a data directory
        string? loaded = FindLoadedFile();
        if (loaded is not null && FileStatus.IsSameFile(loaded, file)) return;

        // A service in a container records a path that does not exist here.
        if (File.Exists(loaded))
        {
            throw new CommandFailedException(
                $"Nothing was changed: the service reads {loaded}, not {file}. Set OPSYNC_CONFIG={loaded}.");
        }

        if (!canObserveReload)
        {
            throw new CommandFailedException(
                $"Nothing was changed: cannot confirm that the service reads {file}. Edit the node in the service's file.");
        }
    }

    private string? FindLoadedFile()
    {
        try
        {
            return DataPaths.Read(_values.DataDir).ConfigFile;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>True if no process uses the data directory. A cluster may be running on other machines.</summary>
    private bool IsStopped() =>
        !_values.HasUnreadFile && !_values.Has(Settings.Postgres) && !StateDirectory.IsInUse(_values.DataDir);

    private void WarnIfPaired()
    {
        if (!_values.Has(Settings.PairUrl)) return;
        Terminal.WriteError("Make the same change on the other instance of the HA pair, unless you already have.");
    }

    /// <summary>On standby, OpSync only polls, so a port without the Engine API goes unnoticed until a failover.</summary>
    private static void WarnIfEngineIsRpc(JsonObject existing, NodeEditJson edit)
    {
        string? rpc = edit.Rpc ?? existing["rpc"]?.ToString();
        if (edit.Engine is null || edit.Engine.TrimEnd('/') != rpc?.TrimEnd('/')) return;
        Terminal.WriteError(
            "Warning: --engine is the node's rpc URL. OpSync can take over only through the Engine API, which has its own "
            + "port, usually 8551. Check the node with 'opsync doctor'.");
    }

    private async Task WriteAsync(string name, EntryChange change, CancellationToken cancellationToken)
    {
        // An existing copy is replaced only after the entry is saved.
        string copy = SecretOf(name);
        string? secret = change.Secret;
        bool isNewCopy = secret is not null && !File.Exists(copy);
        if (isNewCopy) await CopyAsync();
        try
        {
            await PatchAsync(file, name, change.Patch, cancellationToken);
        }
        catch when (isNewCopy)
        {
            File.Delete(copy);
            throw;
        }

        if (secret is not null && !isNewCopy) await CopyAsync();

        async Task CopyAsync()
        {
            await NewFile.WriteAsync(
                copy, isForced: true, (stream, ct) => stream.WriteAsync(Encoding.ASCII.GetBytes(secret!), ct).AsTask(),
                cancellationToken, isPrivate: true);

            // Root may run this command on behalf of the service user.
            FileStatus.Of(Directory.Exists(_values.DataDir) ? _values.DataDir : file)?.CopyOwnerTo(copy);
        }
    }

    /// <summary>True if an entry already references a file with this secret.</summary>
    private bool HasSecret(JsonObject entry, string? secret) =>
        entry["jwtSecret"] is JsonValue value && value.TryGetValue(out string? path) && path.Length > 0
        && TextFile.TryReadSecret(
            Expansion.FullPath(path, Path.GetDirectoryName(Path.GetFullPath(file))!), out JwtSecret? present, out _)
        && Convert.ToHexStringLower(present.Bytes) == secret;

    /// <summary>True if a node's report shows that it comes from the file and has the requested settings.</summary>
    private async Task<bool> IsLoadedAsync(NodeReport? node, NodeEditJson edit, CancellationToken cancellationToken)
    {
        if (node is not { IsConfigured: true }) return false;
        if ((edit.Engine ?? edit.OpNode) is { } url && AddressOf(url) != node.Address) return false;
        if (edit.SyncMode is not null && edit.SyncMode != SyncModeText.Format(node.SyncMode)) return false;
        if (edit.Head is not null && NodeSpec.NormalizeHead(edit.Head) != node.KeptAt) return false;
        if (await GetSettingsAsync(node.Name, cancellationToken) is not { } settings) return false;
        if (edit.Driver is not null && EffectiveDriver(edit.Driver) != settings.Driver) return false;
        if (edit.Rpc is not null && (edit.Rpc.Length > 0) != settings.HasRpc) return false;
        return edit.SkipSyncStartCheck is null || edit.SkipSyncStartCheck == settings.SkipSyncStartCheck;
    }

    private string? EffectiveDriver(string driver) =>
        new NodeSpec { Driver = driver, IsServiceObserving = _values.Get(Settings.Observe) }.EffectiveDriver;

    private static string AddressOf(string? text) => Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
        ? url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped)
        : "";

    /// <summary>Returns the report of a saved node while no service is running.</summary>
    private NodeReport ReportOf(string name, NodeEditJson edit)
    {
        NodeSetup? setup = ExistingConfig.ParseConfig(file)?.Nodes.GetValueOrDefault(name);
        return new NodeReport
        {
            Name = name,
            ChainId = setup?.ChainId ?? 0,
            Kind = setup?.Kind ?? (edit.OpNode is null ? NodeKind.Engine : NodeKind.OpNode),
            Address = AddressOf(edit.Engine ?? edit.OpNode ?? setup?.Url),
            SyncMode = setup?.SyncMode ?? default,
            IsConfigured = true,
            State = NodeState.Starting,
            Text = "The service is not running.",
            Since = TimeProvider.System.GetUtcNow(),
        };
    }

    private string SecretOf(string name) => $"{file}.{name}.jwt";

    /// <summary>Polls a node until a condition holds. The report is null if there is no such node.</summary>
    /// <exception cref="CommandFailedException">The service did not load the change in time.</exception>
    private async Task<NodeReport?> UntilAsync(
        string name, Func<NodeReport?, Task<bool>> condition, CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < PollsMax; polls++)
        {
            NodeReport? node = await GetNodeAsync(name, cancellationToken);
            if (await condition(node)) return node;
            await Task.Delay(PollInterval, cancellationToken);
        }

        throw new CommandFailedException(
            $"The change is in {file}, but the service has not loaded it. Check that the service reads this file, and see "
            + "'opsync status' for configuration errors.");
    }

    private Task<NodeReport?> GetNodeAsync(string name, CancellationToken cancellationToken) =>
        client.FindAsync<NodeReport>(NodesCommand.PathOf(name), cancellationToken);

    /// <summary>Returns null if the node was just removed, or the service cannot decrypt its settings.</summary>
    private Task<NodeSettingsJson?> GetSettingsAsync(string name, CancellationToken cancellationToken) =>
        client.FindAsync<NodeSettingsJson>($"{NodesCommand.PathOf(name)}/settings", cancellationToken);

    private bool CanWrite()
    {
        if (SpecialFile.Is(file)) return false;
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        catch (Exception e) when (e is CommandFailedException or IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <param name="Secret">The secret to copy next to the file, or null.</param>
    private sealed record EntryChange(JsonObject Patch, string? Secret);
}
