using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace OpSync.Contracts;

/// <summary>Publishes immutable snapshots of settings. Read <see cref="CurrentValue"/> once per operation.</summary>
/// <remarks>Thread-safe for one publisher and any number of readers. Listeners run on the publisher's thread.</remarks>
public sealed class ReloadableOptions<T>(T initial) : IOptionsMonitor<T>
    where T : class
{
    private readonly HashSet<Subscription> _subscriptions = [];
    private volatile T _current = initial;

    /// <inheritdoc/>
    public T CurrentValue => _current;

    /// <summary>Wraps settings that are never reloaded.</summary>
    public static implicit operator ReloadableOptions<T>(T value) => new(value);

    /// <summary>
    /// Registers the monitor, and <typeparamref name="T"/> as the snapshot at the time of injection. A singleton that must follow
    /// reloads therefore injects the monitor.
    /// </summary>
    public void AddTo(IServiceCollection services) =>
        services.AddSingleton(this).AddSingleton<IOptionsMonitor<T>>(this).AddTransient(_ => _current);

    /// <summary>Replaces the snapshot and notifies the listeners.</summary>
    public void Publish(T snapshot)
    {
        _current = snapshot;
        Subscription[] subscriptions;
        lock (_subscriptions) subscriptions = [.. _subscriptions];
        foreach (Subscription subscription in subscriptions) subscription.Listener(snapshot, null);
    }

    /// <summary>Returns a monitor that follows one part of these settings.</summary>
    public ReloadableOptions<TPart> Select<TPart>(Func<T, TPart> selector)
        where TPart : class
    {
        ReloadableOptions<TPart> part = new(selector(_current));
        OnChange((snapshot, _) => part.Publish(selector(snapshot)));
        return part;
    }

    /// <inheritdoc/>
    public IDisposable OnChange(Action<T, string?> listener)
    {
        Subscription subscription = new(this, listener);
        lock (_subscriptions) _subscriptions.Add(subscription);
        return subscription;
    }

    T IOptionsMonitor<T>.Get(string? name) => _current;

    private sealed class Subscription(ReloadableOptions<T> owner, Action<T, string?> listener) : IDisposable
    {
        public Action<T, string?> Listener => listener;

        public void Dispose()
        {
            lock (owner._subscriptions) owner._subscriptions.Remove(this);
        }
    }
}
