using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Swarms;

/// <summary>Allow and block rules by peer ID and IP network, each with an optional expiry. Thread-safe.</summary>
/// <remarks>
/// Peer rules take precedence over network rules, so a malicious peer can be blocked within an allowed network, and a trusted
/// peer allowed within a blocked one. Between rules of the same kind, allow wins. A peer ID is known only after the handshake, so
/// an allowed peer in a blocked network can be dialed, but cannot connect inbound unless its address is also allowed.
/// An expired rule stops applying immediately.
/// </remarks>
/// <param name="time">Clock for expiry.</param>
/// <param name="rulesMax">
/// Maximum number of rules, at least 1. At the limit, the rule that expires first is evicted; if none expires, the new rule is
/// rejected. Both count as a rejection at the limit <c>AccessRulesMax</c>.
/// </param>
/// <param name="log">Receives an eviction warning at most once per minute; null disables it.</param>
public sealed class AccessList(TimeProvider time, int rulesMax = AccessList.RulesMaxDefault, ILogger? log = null)
{
    /// <summary>Default maximum number of rules.</summary>
    public const int RulesMaxDefault = 16_384;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly record struct RuleKey(AccessEffect Effect, PeerId? Peer, Prefix? Network);

    /// <summary>The first <paramref name="Length"/> bits of an address, from the top of 128; the rest are zero.</summary>
    private readonly record struct Prefix(bool IsV4, int Length, UInt128 Bits);

    private readonly Lock _gate = new();
    private readonly Dictionary<RuleKey, DateTimeOffset?> _rules = [];
    private readonly int[] _lengthsV4 = new int[33];   // rules of each prefix length: only lengths in use are looked up
    private readonly int[] _lengthsV6 = new int[129];
    private int _allowedPeers;
    private bool _allowOnly;
    private long? _warnedAt;

    /// <summary>
    /// Raised when a change may forbid previously allowed connections. Runs on the changing thread, outside any lock.
    /// </summary>
    internal event Action? Narrowed;

    /// <summary>If true, only peers that match an allow rule may connect. Without allow rules, none can.</summary>
    public bool AllowOnly
    {
        get
        {
            lock (_gate)
                return _allowOnly;
        }

        set
        {
            lock (_gate)
                _allowOnly = value;
            if (value)
                Narrowed?.Invoke();
        }
    }

    /// <summary>Whether a connection with the peer at this address is allowed.</summary>
    /// <param name="peer">Null if not yet known; only the address is then checked, and the caller checks again later.</param>
    /// <param name="address">The remote address; an IPv4-mapped IPv6 address is treated as IPv4.</param>
    public bool IsAllowed(PeerId? peer, IPAddress address)
    {
        lock (_gate)
        {
            if (_rules.Count == 0 && !_allowOnly)
                return true;
            DateTimeOffset now = time.GetUtcNow();
            if (peer is not null)
            {
                if (IsActive(new RuleKey(AccessEffect.Allow, peer, null), now))
                    return true;
                if (IsActive(new RuleKey(AccessEffect.Block, peer, null), now))
                    return false;
            }
            if (IsActiveForAddress(AccessEffect.Allow, address, now))
                return true;
            if (IsActiveForAddress(AccessEffect.Block, address, now))
                return false;
            return !_allowOnly || (peer is null && _allowedPeers > 0);
        }
    }

    /// <summary>Whether an allow rule covers this address.</summary>
    public bool HasAllowRule(IPAddress address)
    {
        lock (_gate)
            return IsActiveForAddress(AccessEffect.Allow, address, time.GetUtcNow());
    }

    /// <summary>Blocks a peer and closes its connections. Replaces an existing block of the peer.</summary>
    /// <returns>False if the list is full of permanent rules.</returns>
    public bool BlockPeer(PeerId peer, DateTimeOffset? until) => Add(new RuleKey(AccessEffect.Block, peer, null), until);

    public bool HasBlock(PeerId peer) => Has(new RuleKey(AccessEffect.Block, peer, null));

    /// <summary>Whether a rule blocks exactly this network.</summary>
    public bool HasBlock(IPNetwork network) =>
        Has(new RuleKey(AccessEffect.Block, null, PrefixOf(network.BaseAddress, network.PrefixLength)));

    public void UnblockPeer(PeerId peer) => Remove(new RuleKey(AccessEffect.Block, peer, null));

    /// <summary>Blocks a network and closes its connections. Replaces an existing block of the same network.</summary>
    /// <returns>False if the list is full of permanent rules.</returns>
    public bool BlockNetwork(IPNetwork network, DateTimeOffset? until) =>
        Add(new RuleKey(AccessEffect.Block, null, PrefixOf(network.BaseAddress, network.PrefixLength)), until);

    /// <summary>Removes the block of exactly this network.</summary>
    public void UnblockNetwork(IPNetwork network) =>
        Remove(new RuleKey(AccessEffect.Block, null, PrefixOf(network.BaseAddress, network.PrefixLength)));

    /// <summary>Allows a peer, overriding all block rules.</summary>
    /// <returns>False if the list is full of permanent rules.</returns>
    public bool AllowPeer(PeerId peer, DateTimeOffset? until = null) => Add(new RuleKey(AccessEffect.Allow, peer, null), until);

    /// <summary>Allows a network, overriding network blocks but not peer blocks.</summary>
    /// <returns>False if the list is full of permanent rules.</returns>
    public bool AllowNetwork(IPNetwork network, DateTimeOffset? until = null) =>
        Add(new RuleKey(AccessEffect.Allow, null, PrefixOf(network.BaseAddress, network.PrefixLength)), until);

    /// <summary>Returns the active rules, unordered.</summary>
    public ImmutableArray<AccessRule> List()
    {
        lock (_gate)
        {
            RemoveExpired(time.GetUtcNow());
            return [.. _rules.Select(static rule => new AccessRule(
                rule.Key.Effect, rule.Key.Peer, rule.Key.Network is { } prefix ? NetworkOf(prefix) : null, rule.Value))];
        }
    }

    private bool Add(RuleKey key, DateTimeOffset? until)
    {
        lock (_gate)
        {
            if (!_rules.ContainsKey(key) && _rules.Count >= rulesMax && !TryEvict(until))
                return false;
            if (_rules.TryAdd(key, until))
                Count(key, 1);
            else
                _rules[key] = until;
        }
        if (key.Effect == AccessEffect.Block)
            Narrowed?.Invoke();
        return true;
    }

    private void Remove(RuleKey key)
    {
        lock (_gate)
            RemoveCounted(key);
    }

    private bool Has(RuleKey key)
    {
        lock (_gate)
            return IsActive(key, time.GetUtcNow());
    }

    private bool IsActive(RuleKey key, DateTimeOffset now) =>
        _rules.TryGetValue(key, out DateTimeOffset? until) && (until is null || until > now);

    private bool IsActiveForAddress(AccessEffect effect, IPAddress address, DateTimeOffset now)
    {
        Prefix fullAddress = PrefixOf(address, int.MaxValue);
        int[] lengths = fullAddress.IsV4 ? _lengthsV4 : _lengthsV6;
        for (int length = 0; length < lengths.Length; length++)
        {
            if (lengths[length] > 0 && IsActive(new RuleKey(effect, null, Cut(fullAddress, length)), now))
                return true;
        }
        return false;
    }

    private bool TryEvict(DateTimeOffset? until)
    {
        RemoveExpired(time.GetUtcNow());
        if (_rules.Count < rulesMax)
            return true;
        ReportFull();
        RuleKey? first = null;
        DateTimeOffset end = until ?? DateTimeOffset.MaxValue;   // never evict a rule for one that expires sooner
        foreach ((RuleKey key, DateTimeOffset? ruleEnd) in _rules)
        {
            if (ruleEnd is { } sooner && sooner <= end)
            {
                first = key;
                end = sooner;
            }
        }
        if (first is not { } evicted)
            return false;
        RemoveCounted(evicted);
        return true;
    }

    private void ReportFull()
    {
        LimitMetrics.Refused("AccessRulesMax");
        if (log is null || (_warnedAt is { } warnedAt && time.GetElapsedTime(warnedAt) < WarningInterval))
            return;
        _warnedAt = time.GetTimestamp();
        Log.AccessListFull(log, rulesMax);
    }

    private void RemoveExpired(DateTimeOffset now)
    {
        foreach (RuleKey key in _rules.Where(rule => rule.Value <= now).Select(static rule => rule.Key).ToArray())
            RemoveCounted(key);
    }

    private void RemoveCounted(RuleKey key)
    {
        if (_rules.Remove(key))
            Count(key, -1);
    }

    private void Count(RuleKey key, int change)
    {
        if (key.Network is { } prefix)
            (prefix.IsV4 ? _lengthsV4 : _lengthsV6)[prefix.Length] += change;
        else if (key.Effect == AccessEffect.Allow)
            _allowedPeers += change;
    }

    /// <summary>The address's prefix of a length; a length beyond the address's own gives all of it.</summary>
    private static Prefix PrefixOf(IPAddress address, int length)
    {
        Span<byte> bytes = stackalloc byte[16];
        if (address.IsIPv4MappedToIPv6)
        {
            address.MapToIPv4().TryWriteBytes(bytes, out _);
            return Cut(
                new Prefix(true, 32, BinaryPrimitives.ReadUInt128BigEndian(bytes)),
                length >= 96 && length <= 128 ? length - 96 : length);
        }
        bool isV4 = address.AddressFamily == AddressFamily.InterNetwork;
        address.TryWriteBytes(bytes, out _);
        return Cut(new Prefix(isV4, isV4 ? 32 : 128, BinaryPrimitives.ReadUInt128BigEndian(bytes)), length);
    }

    private static Prefix Cut(Prefix prefix, int length)
    {
        if (length >= prefix.Length)
            return prefix;
        return prefix with
        {
            Length = length,
            Bits = length == 0 ? UInt128.Zero : prefix.Bits & (UInt128.MaxValue << (128 - length))
        };
    }

    private static IPNetwork NetworkOf(Prefix prefix)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, prefix.Bits);
        return new IPNetwork(new IPAddress(prefix.IsV4 ? bytes[..4] : bytes), prefix.Length);
    }
}
